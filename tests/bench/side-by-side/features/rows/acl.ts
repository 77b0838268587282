/** The management of ACLs, and their cost for other requests. */
import assert from "node:assert/strict";
import type { Api } from "../api.ts";
import { hasAtLeast, hasCount } from "../checks.ts";
import type { Harness } from "../harness.ts";
import { cycle } from "../lists.ts";
import { newStamp, policyWithManyRules, stampCheck, stampService } from "../writes.ts";
import { readKey } from "./kv.ts";
import type { Scene, Token } from "./loading.ts";

/** The management token, the anonymous token, and the token with many rules. */
export const otherTokens = 3;
/** Two built-in policies, and the policy with many rules. */
const otherPolicies = 3;

export async function aclRows(harness: Harness, scene: Scene): Promise<void> {
  await tokenRows(harness, scene);
  await manyRulesRows(harness, scene);
}

async function tokenRows(harness: Harness, { server, client, policies, tokens, data: { keys, scratch } }: Scene): Promise<void> {
  const created = new Map<number, Token>();
  const create = async (at: number, fields: object = { Policies: [policies[0]] }): Promise<Token> => {
    const token = await server.json<Token>("PUT", "acl/token", fields);
    created.set(at, token);
    return token;
  };
  const destroy = (at: number) => server.delete(`acl/token/${created.get(at)?.AccessorID}`);
  await harness.row("acl: create a token", create, { after: destroy });
  await harness.row("acl: delete a token", destroy, { before: create });
  await harness.row("acl: read a token", async (at) => {
    const { AccessorID, SecretID } = cycle(tokens, at);
    const found = await server.read<Token>(`acl/token/${AccessorID}`);
    assert.equal(found.SecretID, SecretID);
  });

  const { AccessorID, Policies, ServiceIdentities } = tokens[0]!;
  const describe = (Description: string) => server.put(`acl/token/${AccessorID}`, { Description, Policies, ServiceIdentities });
  await harness.read("acl: list tokens", server, "acl/tokens", hasAtLeast(tokens.length + otherTokens), describe);
  await harness.read("acl: list policies", server, "acl/policies", hasCount(policies.length + otherPolicies));

  const readAs = (api: Api, { SecretID }: Token) => readKey(api.with({ token: SecretID }), keys[0]!);
  await harness.row("acl: kv get, different tokens", (at) => readAs(server, cycle(tokens, at)));
  await harness.row("acl: kv get via client, different tokens", (at) => readAs(client, cycle(tokens, at)));

  const createAndRead = async (at: number): Promise<void> => {
    const token = await create(at, { Policies: policies, ServiceIdentities: [{ ServiceName: `${scratch}-${at}` }] });
    await readAs(server, token);
  };
  await harness.row("acl: many policies, create a token and get", createAndRead, { after: destroy });
}

async function manyRulesRows(harness: Harness, { server, manyRules, data }: Scene): Promise<void> {
  const { tree, folders, keys, services, wide } = data;
  const key = keys[0]!;
  const restricted = server.with({ token: manyRules.token.SecretID });
  await harness.row("acl: many rules, kv get", () => readKey(restricted, key));
  await harness.row("acl: many rules, denied", () => restricted.with({ status: 403 }).put(`kv/${key.Key}`, "x"));

  const allowedKeys = keys.filter((_, at) => (at % folders.length) % 2 === 0);
  await harness.read("acl: many rules, kv keys", restricted, `kv/${tree}/?keys`, hasCount(allowedKeys.length));

  const hasAllowed = hasCount(Math.ceil(services.length / 2) + 1);
  const changeService = stampService(server, wide.first);
  await harness.read("acl: many rules, catalog services", restricted, "catalog/services", hasAllowed, changeService);

  const hasWide = hasCount(wide.instances.length);
  const changeCheck = stampCheck(server, wide.first);
  await harness.read("acl: many rules, health wide", restricted, `health/service/${wide.name}`, hasWide, changeCheck);

  await harness.row("acl: many rules, update the policy and get", async () => {
    await server.put(`acl/policy/${manyRules.policy.ID}`, policyWithManyRules(data, newStamp()));
    await readKey(restricted, key);
  });
}
