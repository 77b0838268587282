/** Snapshots of Consul 2.1, 1.21 and 1.8.7 restore, and then give the answers that Consul gave. */
import { readFileSync } from "node:fs";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { type Exchange, httpRecording, Replay, recordingPath } from "../support/recordings.ts";

const headers = { "X-Consul-Token": "root" };

/** For each snapshot, what its refusal names. It is then restored in part. */
const dropped: Readonly<Record<string, RegExp | undefined>> = {
  "2.1-rich": undefined,
  "1.21-plain": undefined,
  "1.21-usual": undefined,
  "1.21-rich": undefined,
  "1.8.7-rich": undefined,
  "1.21-mesh": /support: config entries of the kind exported-services \(1\), peerings \(1\), secrets of peerings \(1\)\./,
  "1.21-all-kinds": /kind api-gateway .* kind http-route .* kind tcp-route /,
};

const fenceOffset = { "*: headers.x-consul-fence-offset": "fencing tokens must exceed those of the snapshot's cluster" };
const patchedBuild = {
  "GET /v1/query: body.*.IncludeAll": "only the recorded build has it",
  "GET /v1/query: body.*.SkipLocalDatacenter": "only the recorded build has it",
};
const noTransparentProxies = {
  "GET /v1/discovery-chain/shop: body.Chain.*VirtualIPs": "virtual IPs are left out",
};
const leftOutKinds = (...kinds: string[]) =>
  Object.fromEntries(kinds.map((kind) => [`GET /v1/config/${kind}`, "it is left out"]));

const differences: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "2.1-rich": noTransparentProxies,
  "1.21-usual": patchedBuild,
  "1.21-rich": { ...patchedBuild, ...noTransparentProxies },
  "1.8.7-rich": {
    ...patchedBuild,
    "GET /v1/connect/ca/roots: body.Roots.0.Name": "Consul 1.21 renames the root, and we keep its name",
    "GET /v1/config/service-intentions: body.0.Sources": "sources of equal precedence stay in the order of their creation",
  },
  "1.21-mesh": { ...patchedBuild, ...leftOutKinds("exported-services"), "GET /v1/peerings": "peering is left out" },
  "1.21-all-kinds": {
    ...patchedBuild,
    ...noTransparentProxies,
    ...leftOutKinds(
      "exported-services",
      "inline-certificate",
      "file-system-certificate",
      "api-gateway",
      "http-route",
      "tcp-route",
    ),
  },
};

/** The leader replaces the recorded server's node by its own, at a time of its own. */
function withoutServers(exchanges: readonly Exchange[]): readonly Exchange[] {
  return exchanges.filter(({ request }) => !/^\/v1\/(?:snapshot|catalog\/nodes|health\/service\/consul)$/.test(request.path));
}

describe("a recorded snapshot", () => {
  for (const [name, rejection] of Object.entries(dropped)) {
    it(`Consul snapshot ${name} restores to the recorded responses, also after another save and restore`, async () => {
      const stem = `${name.startsWith("2.1") ? "2.1" : "1.21"}/snapshots/${name}`;
      const path = recordingPath(`${stem}.snap`);
      const acl = { enabled: true, default_policy: "deny", tokens: { initial_management: "root", agent: "root" } };
      await using server = await createAgent({
        config: { node_name: "restored", acl, restore: path, restore_partial: rejection !== undefined },
      });
      const restore = (body: BodyInit) => server.fetch("/v1/snapshot", { method: "PUT", headers, body });
      const expectResponses = async (): Promise<void> => {
        const replay = new Replay({ ...fenceOffset, ...differences[name] });
        await replay.http(server.fetch, withoutServers(httpRecording(`${stem}.answers`)));
        replay.finish();
      };
      if (rejection !== undefined) assert.match(await (await restore(new Uint8Array(readFileSync(path)))).text(), rejection);
      const saved = await (await server.fetch("/v1/snapshot", { headers })).arrayBuffer();
      await expectResponses();
      assert.equal(await (await restore(saved)).text(), "");
      await expectResponses();
    });
  }
});
