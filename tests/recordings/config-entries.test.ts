/** Config entries, discovery chains and intentions are answered as Consul answered them. */
import { describe, it } from "../support/harness.ts";
import { httpRecording, Replay, recordedClient, recordedServer, recordedVersions, rpcRecording } from "../support/recordings.ts";

const omitted = "the kind is left out";
const omittedKinds = ["exported-services", "*-certificate", "api-gateway", "*-route"];
const virtualIps = { "chain *: body.Chain.*VirtualIPs": "we assign no virtual IPs" };

const intended = {
  "http/config-entries": {
    ...Object.fromEntries(omittedKinds.map((kind) => [`* ${kind} *: status`, omitted])),
    "refused * sameness-group: status": omitted,
    "* bound-api-gateway": omitted,
    ...virtualIps,
  },
  "rpc/config-entries": {
    ...Object.fromEntries(omittedKinds.map((kind) => [`* ${kind} *`, omitted])),
    "* bound-api-gateway/*": omitted,
    ...virtualIps,
  },
  "http/intentions": { "its old ID: status": "Consul answers 404 at a server, and 500 at a client" },
  "rpc/intentions": { "check */Intention.Check: body": "our reply has the meta data of a query, too" },
};

describe("the recordings of Consul", () => {
  for (const version of recordedVersions)
    for (const [name, differences] of Object.entries(intended))
      it(`responses match the Consul ${version} recording ${name}`, async () => {
        const { server, rpc } = await recordedServer();
        await using _ = server;
        const replay = new Replay(differences);
        if (name.startsWith("rpc/")) await replay.rpc(rpc, rpcRecording(`${version}/${name}`));
        else {
          await using client = await recordedClient(server);
          await replay.http(client.fetch, httpRecording(`${version}/${name}`));
        }
        replay.finish();
      });
});
