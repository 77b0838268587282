/** Connects a join code to the loading of the configuration. */
import type { EnrollOptions } from "../../core/agent/newcomer/newcomer.ts";
import type { Settings } from "../../core/config/decode.ts";
import type { ConfigSources } from "../../core/config/load.ts";
import { refuse } from "../../core/config/values.ts";
import { parseCode, refuseCodesAmong } from "../../core/acl/join-code.ts";
import type { Runtime } from "../../core/ports/mod.ts";
import { assert } from "../../core/types/errors.ts";

interface JoinCodeOptions extends Pick<EnrollOptions, "tell"> {
  readonly runtime: Runtime;
  /** Counts if no source sets `join_code`. */
  readonly fallback: string | undefined;
}

const addressKeys = ["start_join", "start_join_wan", "retry_join", "retry_join_wan"] as const;

/** The first load of the returned sources redeems their code, if any. Reloads reuse the result. */
export function withJoinCode(sources: ConfigSources, { runtime, fallback, tell }: JoinCodeOptions): ConfigSources {
  const redeem = async (given: Settings): Promise<Settings> => {
    for (const key of addressKeys) refuseCodesAmong((given.get(key) ?? []) as readonly string[]);
    // The shell goes on after a failure within -join-code=$(consul invite).
    if (sources.scalars.get("join_code") === "")
      throw refuse("-join-code is empty. `consul invite` prints a code, and needs a running server");
    const code = String(given.get("join_code") ?? fallback ?? "");
    if (code === "") return new Map();
    const parsed = parseCode(code);
    // The first server at a rendezvous does begin the cluster.
    const begins = sources.devMode || given.get("bootstrap") === true || given.get("bootstrap_expect") === 1;
    if (begins && parsed.issuer.kind === "server")
      throw refuse("The join code leads to a cluster that exists, but -dev and -bootstrap begin a new one. Leave them out");
    const { clock, crypto, host, streams, httpClient, openStorage } = runtime;
    assert(!!host && !!streams && !!httpClient && !!openStorage, "an agent with a join code runs on a machine");
    const machine = { clock, crypto, host, streams, httpClient, openStorage, ...(runtime.tls && { tls: runtime.tls }) };
    const { defaultsFromCode } = await import("../../core/agent/newcomer/newcomer.ts");
    return defaultsFromCode(parsed, { runtime: machine, given, inMemory: sources.inMemory ?? false, tell });
  };
  let defaults: Promise<Settings> | undefined;
  return { ...sources, defaultsFor: (given) => (defaults ??= redeem(given)) };
}
