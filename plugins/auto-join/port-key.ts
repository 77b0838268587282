/** The key `port`, for sources that know hosts but not the port of their gossip. */
import { portMax } from "../../core/config/network.ts";
import { formatAddress } from "../../core/ports/mod.ts";
import { AgentError } from "../../core/types/errors.ts";

/** Throws `config-invalid`. */
export function parsePort(given: string | undefined): number | undefined {
  if (given === undefined) return undefined;
  if (/^[1-9]\d*$/.test(given) && Number(given) <= portMax) return Number(given);
  throw new AgentError("config-invalid", { message: `port must be a number from 1 to ${portMax}` });
}

/** Without a port, the agent uses that of its own pool. */
export function withPort(host: string, port: number | undefined): string {
  return port === undefined ? host : formatAddress({ host, port });
}
