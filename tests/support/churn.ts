/**
 * A workload that leaves a cluster as empty as it found it. Each round creates, reads, watches and
 * deletes a policy, a token, a service, a session and a key, under a name that is never used again.
 */
import { randomUUID } from "node:crypto";
import type { SrvRecord } from "node:dns";
import { Resolver } from "node:dns/promises";
import type { Response, RunningAgent } from "./program.ts";

/** Includes the DNS queries. */
export const requestsPerChurnRound = 25;

const waitSeconds = 30;

export type ChurnTarget = Pick<RunningAgent, "address" | "ports" | "request">;

export interface ChurnToken {
  readonly AccessorID: string;
  readonly SecretID: string;
  readonly Policies: readonly [{ readonly ID: string; readonly Name: string }];
}

/**
 * Runs one round at an agent with ACLs, whose default token may read all services and nodes.
 * Rejects if a request fails. The round waits for `onToken` before it uses its new token.
 */
export async function churnRound(
  agent: ChurnTarget,
  managementSecret: string,
  onToken?: (token: ChurnToken) => Promise<void>,
): Promise<void> {
  const name = `churn-${randomUUID()}`;
  const admin = sender(agent, managementSecret);
  const token = await createChurnToken(admin, name);
  await onToken?.(token);
  const send = sender(agent, token.SecretID);
  const instance = { Node: "churn", Address: "10.0.0.1", Service: { Service: name, Port: 80 } };
  await admin("PUT", "catalog/register", instance);
  await send("PUT", "agent/service/register", { Name: name, Port: 80, Check: { TTL: "10m", Status: "passing" } });
  const session = JSON.parse((await send("PUT", "session/create", { Name: name, TTL: "60s", LockDelay: "1ms" })).body);
  await send("PUT", `kv/${name}?acquire=${session.ID}`, name);

  const watch = async (path: string, change: () => Promise<unknown>): Promise<void> => {
    const index = (await send("GET", path)).headers["x-consul-index"];
    const began = performance.now();
    await Promise.all([send("GET", `${path}?index=${index}&wait=${waitSeconds}s`), change()]);
    if (performance.now() - began >= waitSeconds * 1000) throw new Error(`a change did not wake the blocking query for ${path}`);
  };
  await watch(`kv/${name}`, () => send("PUT", `kv/${name}`, "changed"));
  await watch(`health/service/${name}`, () => admin("PUT", "catalog/deregister", { Node: "churn", ServiceID: name }));
  await send("GET", `health/service/${name}?cached`);
  await admin("GET", `catalog/service/${name}?cached`);
  await send("GET", "catalog/services");
  await send("GET", `session/info/${session.ID}`);
  await send("GET", "acl/token/self");
  await lookUp(agent, name);

  await send("PUT", `session/destroy/${session.ID}`);
  await send("DELETE", `kv/${name}`);
  await admin("PUT", `agent/service/deregister/${name}`);
  await admin("GET", `catalog/service/${name}`);
  await lookUp(agent, `missing-${name}`);
  await deleteChurnToken(admin, token);
}

/** Creates a token whose own policy allows writing the service and the key `name`. */
export async function createChurnToken(admin: Send, name: string): Promise<ChurnToken> {
  const own = ["service", "key"].map((resource) => `${resource} "${name}" { policy = "write" }`).join("\n");
  const rules = `${own}\nnode_prefix "" { policy = "read" }\nsession_prefix "" { policy = "write" }`;
  const policy = JSON.parse((await admin("PUT", "acl/policy", { Name: name, Rules: rules })).body);
  return JSON.parse((await admin("PUT", "acl/token", { Policies: [{ ID: policy.ID }] })).body);
}

export async function deleteChurnToken(admin: Send, { AccessorID, Policies: [policy] }: ChurnToken): Promise<void> {
  await admin("DELETE", `acl/token/${AccessorID}`);
  await admin("DELETE", `acl/policy/${policy.ID}`);
}

/** `path` is the part after /v1/. Rejects unless the status is 200. */
export type Send = (method: string, path: string, body?: unknown) => Promise<Response>;

export function sender(agent: ChurnTarget, secret: string): Send {
  return async (method, path, body) => {
    const response = await agent.request(method, `/v1/${path}`, JSON.stringify(body), { "X-Consul-Token": secret });
    if (response.status !== 200) throw new Error(`${method} ${path}: ${response.status} ${response.body}`);
    return response;
  };
}

export function resolveService({ address, ports }: ChurnTarget, service: string): Promise<SrvRecord[]> {
  const resolver = new Resolver({ tries: 1, timeout: 10_000 });
  resolver.setServers([`${address}:${ports.dns}`]);
  return resolver.resolveSrv(`${service}.service.consul`);
}

/** Accepts a missing name, because Consul's agent registers a service in the background. */
async function lookUp(agent: ChurnTarget, service: string): Promise<void> {
  await resolveService(agent, service).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOTFOUND") throw error;
  });
}
