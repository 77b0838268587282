/** Agents of either make in datacenters with ACLs, of which dc1 is the primary one. */
import { managementSecret } from "../support/acl.ts";
import { RunningAgent } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

const hcl = `primary_datacenter = "dc1" ports { grpc = -1 } connect { enabled = false } disable_update_check = true
  acl { enabled = true default_policy = "deny" enable_token_replication = true
        tokens { master = "${managementSecret}" replication = "${managementSecret}" } }`;

/** Repeats the request until it has this status, and returns the body. */
export async function waitForStatus(
  status: number,
  agent: RunningAgent,
  line: string,
  body?: object,
  token: string = managementSecret,
): Promise<string> {
  const [method = "", path] = line.split(" ");
  const send = () => agent.request(method, `/v1/${path}`, body && JSON.stringify(body), { "X-Consul-Token": token });
  return (
    await waitFor(
      send,
      (got) => got.status === status,
      (got) => `${line}: ${got.body}\n${agent.output.slice(-3000)}`,
    )
  ).body;
}

export function startFederated(command: string, ...more: readonly string[]): Promise<RunningAgent> {
  // A client that joins after the election may never hear of it.
  const ready = more.includes("-server=false") && { ready: /running/ };
  return RunningAgent.start({ command, args: ["-dev", `-hcl=${hcl}`, ...more], ...ready });
}
