/** Real agents get from our servers what they need for Envoy, and for a secondary datacenter. */
import { Buffer } from "node:buffer";
import { Fields } from "../../core/formats/codec/fields.ts";
import { decode, decodeAll, encode } from "../../core/formats/codec/msgpack.ts";
import { configEntries } from "../../core/interfaces/endpoints/config-entry.ts";
import type { Address } from "../../core/ports/net.ts";
import { Unpacker } from "../../core/protocols/rpc/packed.ts";
import { finish } from "../../core/scheduling/limits/steps.ts";
import type { Query, QueryOf } from "../../core/state/catalog/model/queries.ts";
import { configEntryLeaderRoutine, intentionReplicationRoutine } from "../../plugins/connect/config-entries.ts";
import { Fixture } from "../core/agent/acl/fixture.ts";
import { assert, describe, it } from "../support/harness.ts";
import {
  clusterIdIn,
  type Exchange,
  httpRecording,
  type RecordedCall,
  Replay,
  recordedClient,
  recordedServer,
  recordedVersions,
  registerRecordedClient,
  rpcRecording,
} from "../support/recordings.ts";
import { settle } from "../support/virtual-clock.ts";
import { waitFor } from "../support/wait-limit.ts";

const ofMesh = /^(?:ConfigEntry|Intention|DiscoveryChain)\.|^Internal\.\w+Upstreams/;

/**
 * Before each call, makes the HTTP requests that the server had got by then, up to its own step.
 */
async function replayCalls(
  calls: readonly RecordedCall[],
  steps: readonly Exchange[],
  replay: Replay,
  config: object = {},
): Promise<void> {
  const { server, rpc } = await recordedServer(config);
  await using _ = server;
  await registerRecordedClient(server, {
    ID: "21c6666d-5462-524e-871a-c0b10966de4c",
    Address: "127.32.4.2",
    NodeMeta: { "consul-version": "1.21.4" },
  });
  const isAtServer = ({ name = "" }: Exchange) => /^(?:at the server|primary)/.test(name);
  let done = 0;
  await replay.rpc(rpc, calls, async ({ during }) => {
    const at = steps.findIndex(({ name }) => name === during);
    const due = steps.slice(done, at < 0 ? steps.findIndex((step) => !isAtServer(step)) : at + 1);
    done += due.length;
    await replay.http(server.fetch, due.filter(isAtServer));
  });
  replay.finish();
}

/** Consul 2.1 shows these fields as null. */
const laterNullFields = Object.fromEntries(
  ["ServicePorts", "ServiceAI", "limits.PassiveHealthCheck", "Consecutive5xx", "*ConsecutiveGatewayFailure"].map((field) => [
    `*: body.*.${field}`,
    "we leave it out if it is empty",
  ]),
);

function withTrustDomainOf(calls: readonly RecordedCall[]): object {
  return { connect: { enabled: true, ca_config: { cluster_id: clusterIdIn(calls) } } };
}

for (const version of recordedVersions) {
  describe(`a sidecar of Consul ${version}`, () => {
    it(`a server returns defaults, intentions and discovery chains to a Consul ${version} sidecar's recorded RPCs`, () =>
      replayCalls(
        rpcRecording(`${version}/rpc/sidecar`),
        httpRecording(`${version}/http/sidecar`),
        new Replay({
          "*/DiscoveryChain.Get: body.Chain.AutoVirtualIPs": "we assign no virtual IPs",
          "*/Internal.IntentionUpstreams: body.Services": "a transparent proxy would need virtual IPs",
          "*: body.*TaggedAddresses": "we assign no virtual IPs",
          "merged by the server/Catalog.ServiceNodes: body.ServiceNodes.0": "Consul loses the fields of the node when it merges",
          "*/ACL.TokenRead: body.Token.Type": "agents of 1.8 need it for the legacy API",
          ...(version === "2.1" && { "*/Operator.FeatureGateGet": "there are no feature gates" }),
        }),
        withTrustDomainOf(rpcRecording(`${version}/rpc/sidecar`)),
      ));

    it(`a client agent merges central defaults into a sidecar as recorded from Consul ${version}`, async () => {
      const { server } = await recordedServer();
      await using _ = server;
      await using client = await recordedClient(server, { enable_central_service_config: true });
      const replay = new Replay({
        "register *sidecar: headers.content-type": "an empty body has no type",
        ...Object.fromEntries(
          ["ID", "Address", "Datacenter", "TaggedAddresses", "NodeMeta"].map((field) => [
            `merged by the server: body.0.${field}`,
            "Consul loses the node when it merges",
          ]),
        ),
        "*: body.0.ServiceTaggedAddresses": "we assign no virtual IPs",
        ...(version === "2.1" && laterNullFields),
      });
      for (const step of httpRecording(`${version}/http/sidecar`)) {
        const { path } = step.request;
        // The catalog gets a registration a moment later.
        if (path.startsWith("/v1/catalog/service/"))
          await waitFor(
            async () => (await server.fetch(path, { headers: { "X-Consul-Token": "root" } })).text(),
            (text) => text.includes("protocol"),
          );
        await replay.http((step.name?.startsWith("at the server") ? server : client).fetch, [step]);
      }
      replay.finish();
    });
  });

  describe(`a secondary datacenter of Consul ${version}`, () => {
    const calls = rpcRecording(`${version}/rpc/secondary-to-primary`);
    /** The steps about config entries and intentions. */
    const secondarySteps = httpRecording(`${version}/http/secondary`).filter(({ request }) => request.path.startsWith("/v1/con"));

    it(`a primary serves config entries and intentions to a Consul ${version} secondary's recorded RPCs`, () => {
      // A list that blocked is asked after the write that woke it, so that it shows no later write.
      const meshCalls = calls
        .filter(({ method }) => ofMesh.test(method))
        .map(({ answered_during, ...call }) => ({
          ...call,
          during: answered_during ?? call.during,
        }));
      const orderOf = ({ during, method }: RecordedCall) =>
        2 * secondarySteps.findIndex(({ name }) => name === during) + Number(method === "ConfigEntry.ListAll");
      return replayCalls(
        meshCalls.sort((left, right) => orderOf(left) - orderOf(right)),
        secondarySteps,
        new Replay(),
      );
    });

    it(`a primary serves ACLs, CA roots and an intermediate to a Consul ${version} secondary's recorded RPCs`, async () => {
      const { server, rpc } = await recordedServer({ node_name: "p", ...withTrustDomainOf(calls) });
      await using _ = server;
      const replay = new Replay({
        "*/FederationState.List: body.States": "we keep no federation states",
        "*/ACL.PolicyList: body.Policies.*.Rules": "our lists have whole records, and Consul ignores the rest",
        "*/ACL.Token*: body.Token*.Type": "agents of 1.8 need it for the legacy API",
      });
      await replay.http(
        server.fetch,
        httpRecording(`${version}/http/secondary`).filter(({ name = "" }) => /^primary: (?:policy|role|token)$/.test(name)),
      );
      // In Consul, the secondary's own report ends this wait.
      const waitsForState = ({ method, request }: RecordedCall) =>
        method === "FederationState.List" && request.body["MinQueryIndex"];
      await replay.rpc(
        rpc,
        calls.filter((call) => !ofMesh.test(call.method) && !waitsForState(call)),
      );
      replay.finish();
    });

    it(`a secondary datacenter replicates intentions and forwards writes as recorded from Consul ${version}`, async () => {
      const { server: primary } = await recordedServer({ node_name: "p" });
      await using _ = primary;
      const wan = primary.api.addresses("serf_wan")[0] as Address;
      const { server: secondary } = await recordedServer({
        node_name: "o",
        datacenter: "dc2",
        primary_datacenter: "dc1",
        retry_join_wan: [`${wan.host}:${wan.port}`],
        acl: {
          enabled: true,
          default_policy: "deny",
          enable_token_replication: true,
          tokens: { agent: "root", replication: "root" },
        },
      });
      await using __ = secondary;
      const replay = new Replay();
      const listed = async ({ fetch }: typeof primary) =>
        (await (await fetch("/v1/connect/intentions", { headers: { "X-Consul-Token": "root" } })).text()).replace(
          /Index":\d+/g,
          "",
        );
      for (const step of secondarySteps) {
        const isAtPrimary = step.name?.startsWith("primary");
        const wanted = await listed(primary);
        if (!isAtPrimary)
          await waitFor(
            () => listed(secondary),
            (got) => got === wanted,
          );
        await replay.http((isAtPrimary ? primary : secondary).fetch, [step]);
      }
      replay.finish();
    });

    it(`config entry replication copies a Consul ${version} primary's list, and logs an unsupported kind once`, async () => {
      const call = calls.find(({ method }) => method === "ConfigEntry.ListAll");
      const [count, ...others] = decodeAll(decodeAll(Buffer.from(call?.reply?.hex ?? "", "hex"))[1] as Uint8Array<ArrayBuffer>);
      const reply = Buffer.concat(
        [Number(count) + 1, "exported-services", { Name: "default" }, ...others].map((value) => encode(value)),
      );
      const fixture = new Fixture();
      const logged: unknown[] = [];
      let rounds = 0;
      const primary = {
        async read(query: Query) {
          if (query.kind !== "configEntries") return { result: undefined };
          const fields = finish(configEntries.unpack?.(new Unpacker(reply), query) as never);
          rounds++;
          return { result: configEntries.decodeResult(new Fields(decode(encode(fields as never))), query), meta: { index: 1 } };
        },
        readShared: async () => {},
      };
      const options = {
        clock: fixture.clock,
        config: { datacenter: "dc2", acl: { primaryDatacenter: "dc1" } },
        tokens: { get: () => "" },
        store: fixture.store,
        raft: fixture.store,
        datacenters: { store: () => primary },
        logger: { log: (_level: string, _message: string, fields: object) => logged.push(fields) },
      } as never;
      const routines = [configEntryLeaderRoutine(options), intentionReplicationRoutine(options)];
      for (const routine of routines) routine.start?.();
      await settle();
      const { lastIndex } = fixture.catalog;
      await fixture.clock.advance(2000);
      for (const routine of routines) routine.stop?.();
      assert.ok(rounds > 2);
      assert.equal(fixture.catalog.lastIndex, lastIndex, "a later round writes nothing");
      assert.deepEqual(logged, [{ kind: "exported-services" }]);
      const query: QueryOf<"configEntries"> = { kind: "configEntries", entryKinds: ["mesh", "service-defaults"] };
      assert.equal(fixture.catalog.evaluate<"configEntries">(query).result.length, 2);
      const rules = fixture.catalog
        .evaluate({ kind: "intentions" })
        .result.map(({ source, action }) => `${source.name} ${action}`);
      assert.deepEqual(rules, ["api allow", "intruder deny", "l7 deny"]);
    });
  });
}
