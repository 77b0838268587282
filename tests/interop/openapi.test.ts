/** The answers of a running Consul 1.8.7 fit our OpenAPI document. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { Contract, readTour, servedDocument, tourConfig, tourFlaws } from "../support/openapi.ts";
import { findPeer } from "../support/peer.ts";
import { RunningAgent, temporaryFolder } from "../support/program.ts";

const found = findPeer("consul");
const skip = "missing" in found ? found.missing : false;
if (skip !== false) console.log(`SKIPPED: ${skip}`);

describe("the OpenAPI document", { skip }, () => {
  it("the responses of Consul 1.8.7 conform to the OpenAPI document", async (test) => {
    const file = join(temporaryFolder(), "config.json");
    writeFileSync(file, JSON.stringify({ ...tourConfig, disable_update_check: true }));
    const args = ["-dev", "-node=n1", "-grpc-port=-1", `-config-file=${file}`];
    const agent = await RunningAgent.start({ command: "path" in found ? found.path : "", args });
    test.after(() => agent.stop());
    const send = (path: string, init: RequestInit) => fetch(`http://127.0.0.1:${agent.ports.http}${path}`, init);
    const steps = readTour().filter(({ isOurs }) => !isOurs);
    // This route of 1.8.7 sends no index. That of 1.21 does, and so does ours.
    const since18 = "GET /v1/connect/intentions/match?by=destination&name=web&name=none: a blocking query has no index";
    assert.deepEqual(await tourFlaws(new Contract(await servedDocument()), send, steps, "n1"), [since18]);
  });
});
