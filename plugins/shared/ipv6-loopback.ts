import { hasErrorCode, messageOf } from "../../core/base/errors/errors.ts";
import type { ListenAddress } from "../../core/config/config.ts";
import type { Address, Logger } from "../../core/ports/mod.ts";

/**
 * Calls `listen` for ::1 if one of an interface's `bound` addresses includes 127.0.0.1. Clients
 * of "localhost" try ::1 first, where another user of the machine could otherwise take their tokens
 * and answer them. Never rejects, because a machine need not have IPv6.
 */
export async function listenOnIpv6Loopback(
  bound: readonly ListenAddress[],
  logger: Logger,
  listen: (at: Address) => Promise<unknown>,
): Promise<void> {
  const addresses = bound.flatMap((at) => ("path" in at ? [] : [at]));
  const port = addresses.find(({ host }) => host === "127.0.0.1" || host === "0.0.0.0")?.port;
  if (port === undefined || addresses.some(({ host }) => host === "::1" || host === "::")) return;
  await listen({ host: "::1", port }).catch((error: unknown) => {
    const level = hasErrorCode(error, "address-in-use") ? "warn" : "debug";
    logger.log(level, "not listening at ::1, which clients of localhost try first", { error: messageOf(error) });
  });
}
