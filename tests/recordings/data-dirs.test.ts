/** Our client starts on the data directories of real clients, and answers as they did. */
import { cpSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { Replay, recordedServer, recording, recordingPath } from "../support/recordings.ts";
import { withoutChangesSince18 } from "../support/since-1.8.ts";
import { temporaryFolder } from "../support/system.ts";
import { waitFor } from "../support/wait-limit.ts";

type Checks = Record<string, { Type: string; Output: string; Status: string }>;
const headers = { "X-Consul-Token": "root" };

const ofRecentVersions = {
  "checks: body.*.Interval": 'we show none as "", and never as "0s"',
  "checks: body.*.Timeout": 'we show none as "", and never as "0s"',
  "catalog: body.Services.*.TaggedAddresses": "there are no virtual IPs",
};

const differences: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "1.8.7": {
    "checks: body.*.Interval": "1.21 shows it",
    "checks: body.*.Timeout": "1.21 shows it",
  },
  "1.21": ofRecentVersions,
  "2.1": ofRecentVersions,
};

/** A probe may or may not have run yet. */
function withoutResults(checks: Checks): Checks {
  const isKept = (type: string): boolean => type === "ttl" || type === "maintenance";
  const entries = Object.entries(checks).map(([id, check]) => [
    id,
    isKept(check.Type) ? check : { ...check, Output: "", Status: "" },
  ]);
  return Object.fromEntries(entries);
}

describe("the data directory of a client agent", () => {
  for (const [version, intended] of Object.entries(differences))
    it(`a client loads services, checks, TTL states, maintenance and tokens from a Consul ${version} data directory`, async () => {
      const folder = `${version === "1.8.7" ? "1.21" : version}/data-dirs/${version}`;
      const { config, tokens } = recording<{ config: object; tokens: Record<string, string> }>(`${folder}/made-by`);
      await using server = (await recordedServer()).server;
      const put = (path: string, body: object) => server.fetch(path, { method: "PUT", headers, body: JSON.stringify(body) });
      for (const [SecretID, Rules] of Object.entries(tokens)) {
        await put("/v1/acl/policy", { Name: SecretID, Rules });
        await put("/v1/acl/token", { SecretID, Policies: [{ Name: SecretID }] });
      }
      const dataDir = temporaryFolder();
      cpSync(recordingPath(`${folder}/data`), dataDir, { recursive: true });
      const comparable = (json: unknown) =>
        version !== "1.8.7" ? json : JSON.parse(withoutChangesSince18(JSON.stringify(json)));

      // The second start reads the files under their new names.
      for (const _ of [1, 2]) {
        await using client = await createAgent({
          dataDir,
          config: { ...config, server: false, retry_join: [server.joinAddress] },
        });
        const get = async (path: string) => (await client.fetch(`/v1/${path}`, { headers })).json();
        const replay = new Replay(intended);
        const compare = (step: string, theirs: unknown, ours: unknown) =>
          replay.compare(step, comparable(theirs), comparable(ours));
        const checks = await waitFor(
          () => get("agent/checks") as Promise<Checks>,
          (all) => all["ttl-expired"]?.Output !== "",
        );
        const services = recording<object>(`${folder}/agent-services`);
        compare("services", services, await get("agent/services"));
        compare("checks", withoutResults(recording(`${folder}/agent-checks`)), withoutResults(checks));
        const isSynced = (node: unknown) => Object.keys(Object(node).Services ?? {}).length === Object.keys(services).length;
        compare("catalog", recording(`${folder}/catalog-node`), await waitFor(() => get("catalog/node/c"), isSynced));
        replay.finish();
      }
      for (const inner of ["services", "checks", "checks/state"])
        assert.deepEqual(
          readdirSync(join(dataDir, inner)).filter((name) => name.length > 32),
          [],
        );
    });
});
