/** Docker checks of our agent and of the real one, against a daemon that answers as Docker does. */
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { assert, it } from "../support/harness.ts";
import { findPeer } from "../support/peer.ts";
import { consulPath, RunningAgent, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

const found = findPeer("consul");
const skip = "missing" in found ? found.missing : false;
if (skip !== false) console.log(`SKIPPED: ${skip}`);

/** A container is named by the exit code of its commands, or by the status of their refusal. */
const containers = ["0", "1", "2", "404", "409", "500"];

function responseTo(path: string): readonly [number, string] {
  const [, id, act] = /\/(\d+)\/(\w+)$/.exec(path) ?? [];
  if (Number(id) >= 400) return [Number(id), "refused"];
  if (act === "exec") return [201, `{"Id":"${id}"}`];
  return [200, act === "start" ? `output of ${id}` : `{"ExitCode":${id}}`];
}

async function observe(command: string) {
  const requests = new Set<string>();
  const socket = join(temporaryFolder(), "docker.sock");
  const daemon = createServer(async (request, response) => {
    requests.add(`${request.method} ${request.url} ${await text(request).catch(() => "")}`.trim());
    const [status, body] = responseTo(request.url ?? "");
    response.writeHead(status).end(body);
  });
  await once(daemon.listen(socket).unref(), "listening");
  const args = ["-dev", "-grpc-port=-1", "-enable-script-checks", "-hcl=disable_update_check = true"];
  const agent = await RunningAgent.start({ command, args, env: { DOCKER_HOST: `unix://${socket}` } });
  for (const Name of containers)
    await agent.request(
      "PUT",
      "/v1/agent/check/register",
      JSON.stringify({ Name, DockerContainerID: Name, Args: ["probe", "-q"], Interval: "1s" }),
    );
  const checks = await waitFor(
    async () => Object.values((await agent.json("/v1/agent/checks")) as Record<string, { Status: string; Output: string }>),
    (all) => all.every(({ Output }) => Output !== ""),
  );
  const observed = { requests: [...requests].sort(), results: checks.map(({ Status, Output }) => `${Status}: ${Output}`) };
  await agent.stop();
  return observed;
}

it("Docker checks send the same daemon requests and report the same results as in Consul 1.8.7", { skip }, async () => {
  const [theirs, ours] = await Promise.all([observe("path" in found ? found.path : ""), observe(consulPath)]);
  assert.equal(theirs.results[0], "passing: output of 0");
  assert.deepEqual(ours, theirs);
});
