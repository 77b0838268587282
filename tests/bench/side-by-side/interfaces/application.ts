/**
 * A user's program. It imports the package by its name, so each runtime gets the build that its
 * users get. Each line of its input names an operation and a duration. It replies with the number
 * of operations that it ran.
 *
 * usage: application.mjs AGENT_URL INSTANCE_URL DATA_DIRECTORY INSTANCE_COUNT
 */
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import NpmConsul from "consul";
import { createAgent } from "proconsul";
import { createClient } from "proconsul/client";
import { repeatFor } from "./repeat.ts";
import { key, value } from "./stored.ts";

const [agentUrl, instanceUrl, dataDir, instanceCount] = process.argv.slice(2) as [string, string, string, string];
const client = createClient(agentUrl);
const { hostname, port } = new URL(agentUrl);
const npm = new NpmConsul({ host: hostname, port: Number(port) });

type Client = Pick<typeof client, "kv">;

let embedded: Promise<Client> | undefined;

/** Starts the agent on first use, so that it does not add to the CPU time of the earlier rows. */
function embeddedClient(): Promise<Client> {
  embedded ??= createAgent({ dataDir }).then(async ({ consul }) => {
    await consul.kv.put(key, value);
    return consul;
  });
  return embedded;
}

let writes = 0;

function newValue(): string {
  writes++;
  return String(writes);
}

async function getKey({ kv }: Client): Promise<void> {
  const entry = await kv.get(key);
  assert.equal(entry?.text, value);
}

async function putKey({ kv }: Client): Promise<void> {
  assert.equal(await kv.put("written", newValue()), true);
}

async function checkResponse(response: Response): Promise<void> {
  assert.equal(await response.text(), value);
}

const operations = {
  "client kv get": () => getKey(client),
  "client kv put": () => putKey(client),
  "client health": async () => assert.equal((await client.service("many").healthy()).length, Number(instanceCount)),
  "npm kv get": async () => assert.equal((await npm.kv.get(key))?.Value, value),
  "npm kv put": async () => assert.equal(await npm.kv.set("written", newValue()), true),
  "npm health": async () =>
    assert.equal((await npm.health.service({ service: "many", passing: true })).length, Number(instanceCount)),
  "consul.fetch": () => client.fetch("http://web/").then(checkResponse),
  fetch: () => fetch(instanceUrl).then(checkResponse),
  "embedded kv get": () => embeddedClient().then(getKey),
  "embedded kv put": () => embeddedClient().then(putKey),
};

export type OperationName = keyof typeof operations;

for await (const line of createInterface({ input: process.stdin })) {
  const { operation, milliseconds }: { operation: OperationName; milliseconds: number } = JSON.parse(line);
  console.log(String(await repeatFor(milliseconds, operations[operation])));
}
process.exit();
