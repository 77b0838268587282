/** The keys of Atlas, which Consul had before 1.0. Here they stand for an entry of `retry_join`. */
import type { OwnProcess } from "../ports/own-process.ts";
import { infrastructureNamePattern, parseRendezvousUrl } from "./atlas-names.ts";
import { formatAutoJoinEntry } from "./discovery-text.ts";
import { configError, type Values } from "./schema/values.ts";

export interface AtlasOptions {
  readonly host: Partial<Pick<OwnProcess, "env">>;
  readonly warnings: string[];
  /** `consul validate` may lack the agent's environment, so it asks for no token or endpoint. */
  readonly validateOnly: boolean;
}

/** Returns one entry or none. Throws `config-invalid`. */
export function atlasJoinEntries(values: Values, { host, warnings, validateOnly }: AtlasOptions): readonly string[] {
  const infrastructure = values.text("atlas_infrastructure");
  if (!values.flag("atlas_join")) {
    if (infrastructure !== "") warnings.push("-atlas (atlas_infrastructure) has no effect without -atlas-join (atlas_join)");
    return [];
  }
  if (!infrastructureNamePattern.test(infrastructure))
    throw configError("-atlas-join needs a name such as me/infrastructure in -atlas (atlas_infrastructure)");
  const endpoint = values.filled("atlas_endpoint", values.text("atlas_endpoint") || (host.env?.["ATLAS_ENDPOINT"] ?? ""));
  values.throwIfInvalid();
  const token = values.text("atlas_token") || (host.env?.["ATLAS_TOKEN"] ?? "");
  const create = `consul rendezvous token create ${infrastructure}`;
  if (endpoint === "" && !validateOnly)
    throw configError(`-atlas-join needs a rendezvous server of your own, because HashiCorp's Atlas closed in 2017.
    On a machine that all agents can reach, run:
        ${create}
        consul rendezvous
    Give that token to -atlas-token, and add -atlas-endpoint=http://THAT-MACHINE:7223
    (or set atlas_endpoint or ATLAS_ENDPOINT). "consul rendezvous -h" shows how to use HTTPS.`);
  if (endpoint !== "" && parseRendezvousUrl(endpoint) === undefined)
    throw configError("-atlas-endpoint (atlas_endpoint, ATLAS_ENDPOINT) must be a URL such as https://meet.example.com:7223");
  if (token === "" && !validateOnly)
    throw configError(
      `-atlas-join needs -atlas-token (atlas_token, ATLAS_TOKEN). Create one on the rendezvous server: ${create}`,
    );
  return [formatAutoJoinEntry({ provider: "atlas", options: { infrastructure, endpoint, token } })];
}
