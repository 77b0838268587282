/** Tries a TCP port, for `consul doctor` and `consul troubleshoot ports`. */
import type { Address } from "../../core/ports/net.ts";
import { AgentError } from "../../core/types/errors.ts";
import type { Millis } from "../../core/types/ids.ts";
import type { CliContext } from "./context.ts";

const connectTimeout: Millis = 5000;

export async function isPortOpen({ streams }: CliContext, address: Address): Promise<boolean> {
  try {
    const stream = await streams.connect(address, { timeout: connectTimeout });
    stream.abort(new AgentError("closed", { message: "Probe connection closed after finding the port open" }));
    return true;
  } catch {
    return false;
  }
}
