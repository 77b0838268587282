/** The writes that several groups of rows share. */
import assert from "node:assert/strict";
import type { Api } from "./api.ts";
import { assertCount } from "./checks.ts";
import type { CatalogNode, Data, Instance, Key } from "./data.ts";
import { cycle, mapConcurrently, range } from "./lists.ts";

/** Changes one record, and leaves the stamp in it. */
export type StampedWrite = (stamp: string) => Promise<unknown>;

export const sourcesPerDestination = 5;
/** Consul's limit. */
const operationsPerTransaction = 64;

let lastStamp = 700_000_000;

/** Returns a number that no earlier response contains. */
export function newStamp(): string {
  lastStamp++;
  return String(lastStamp);
}

export async function transact(api: Api, operations: readonly object[]): Promise<readonly Key[]> {
  type Outcome = { readonly Errors: readonly object[] | null; readonly Results: readonly { readonly KV: Key }[] };
  const body = operations.map((KV) => ({ KV }));
  const { Errors, Results } = await api.json<Outcome>("PUT", "txn", body);
  assert(!Errors?.length, "the transaction has errors");
  return Results.map(({ KV }) => KV);
}

export async function setKeys(api: Api, keys: readonly object[]): Promise<void> {
  await mapConcurrently(range(Math.ceil(keys.length / operationsPerTransaction)), async (batch) => {
    const start = batch * operationsPerTransaction;
    const operations = keys.slice(start, start + operationsPerTransaction).map((key) => ({ Verb: "set", ...key }));
    assertCount(await transact(api, operations), operations.length);
  });
}

export async function createSession(api: Api, Name: string): Promise<string> {
  const { ID } = await api.json<{ ID: string }>("PUT", "session/create", { Name, TTL: "1h", LockDelay: "0s" });
  return ID;
}

export function stampKey(api: Api, key: Key): StampedWrite {
  return (stamp) => transact(api, [{ Verb: "set", ...key, Flags: Number(stamp) }]);
}

export function stampNode(api: Api, node: CatalogNode): StampedWrite {
  return (stamp) => api.write("catalog/register", { ...node, NodeMeta: { ...node.NodeMeta, stamp } });
}

export function stampService(api: Api, { Node, Service }: Instance): StampedWrite {
  return (stamp) => {
    const Tags = [...Service.Tags, stamp];
    return api.write("catalog/register", { Node, SkipNodeUpdate: true, Service: { ...Service, Tags } });
  };
}

export function stampCheck(api: Api, { Node, Check }: Instance): StampedWrite {
  return (stamp) => api.write("catalog/register", { Node, SkipNodeUpdate: true, Check: { ...Check, Output: stamp } });
}

/** The config entry that lets the next few services call the service at this position. */
export function intentionsOf({ services }: Data, at: number, Description = ""): object {
  const sources = range(sourcesPerDestination).map((offset) => cycle(services, at + 1 + offset));
  return {
    Kind: "service-intentions",
    Name: services[at],
    Sources: sources.map((Name) => ({ Name, Action: "allow", Description })),
  };
}

/** Lets a token read all nodes, and every second folder and service. Other rules match nothing. */
export function policyWithManyRules({ amounts, tree, folders, services, wide, scratch }: Data, comment = ""): object {
  const isEven = (_: string, at: number): boolean => at % 2 === 0;
  const resources = [
    'node_prefix ""',
    `service "${wide.name}"`,
    ...folders.filter(isEven).map((folder) => `key_prefix "${tree}/${folder}/"`),
    ...services.filter(isEven).map((service) => `service "${service}"`),
  ];
  for (let at = resources.length; at < amounts.rules; at++) {
    const type = cycle(["key_prefix", "service_prefix", "node"], at);
    resources.push(`${type} "${scratch}-${at}-"`);
  }
  const rules = resources.map((resource) => `${resource} { policy = "read" }`);
  return { Name: "many-rules", Rules: `# ${comment}\n${rules.join("\n")}` };
}
