/** The command line. These rows come last, because they stop the client agent. */
import assert from "node:assert/strict";
import type { Api } from "../api.ts";
import { assertContains, assertCount, eventually, hasAtLeast } from "../checks.ts";
import type { Harness, RowOptions } from "../harness.ts";
import { newStamp, stampKey } from "../writes.ts";
import { otherTokens } from "./acl.ts";
import { nodeCount, serviceCount } from "./catalog.ts";
import { restartServer, type Scene } from "./loading.ts";

type Check = (output: string) => void;
type CommandRow = (name: string, args: string, check: Check, options: RowOptions & { readonly agent?: Api }) => Promise<void>;

/** The kernel counts the CPU time of an exited process in steps of 10 ms, so rows are longer. */
const milliseconds = 400;
const short = { category: "short command", milliseconds } as const;
const long = { category: "long command", milliseconds, operationsMin: 1, batchMax: 1 } as const;
const headerLines = 1;

export async function commandRows(harness: Harness, scene: Scene): Promise<void> {
  const row: CommandRow = (name, args, check, options) => {
    const run = async (): Promise<void> => check(await scene.agents.run(args.split(" "), options.agent));
    return harness.row(`cli: ${name}`, run, options);
  };
  await kvRows(row, scene);
  await clusterRows(row, scene);
  await scene.agents.stop("client");
  await snapshotRows(row, scene);
  await restartServer(harness, scene, "agent: restart the server from a snapshot");
}

function says(part: string): Check {
  return (output) => assertContains(output, part);
}

function hasLines(expected: number): Check {
  return (output) => assertCount(output.trim().split("\n"), expected);
}

async function kvRows(row: CommandRow, { agents, server, data: { amounts, tree, keys, scratch } }: Scene): Promise<void> {
  const key = keys[0]!;
  await row("kv get", `kv get ${key.Key}`, says(atob(key.Value)), short);
  await row("kv put", `kv put ${scratch}/cli x`, says("Success"), short);
  await row("kv get -recurse", `kv get -recurse ${tree}/`, hasLines(keys.length), long);
  await row("kv export", `kv export ${tree}/`, (output) => assertCount(JSON.parse(output), keys.length), long);

  const prefix = `${scratch}/imported/`;
  const imported = keys.slice(0, amounts.importedKeys).map(({ Key, Value }) => ({ key: prefix + Key, flags: 0, value: Value }));
  const undoImport = async (): Promise<void> => {
    assertCount(await server.read(`kv/${prefix}?keys`), imported.length);
    await server.delete(`kv/${prefix}?recurse`);
  };
  agents.writeFile("import.json", JSON.stringify(imported));
  await row("kv import", "kv import @import.json", hasLines(imported.length), { ...long, after: undoImport });

  await row("lock", `lock ${scratch}/cli-lock echo held`, says("held"), long);
}

async function clusterRows(row: CommandRow, { agents, client, tokens, data }: Scene): Promise<void> {
  const { localServices, scratch } = data;
  await row("version", "version", (output) => assert.match(output, /onsul v\d/), short);
  await row("members", "members", hasLines(headerLines + 2), short);
  await row("catalog services", "catalog services", hasLines(serviceCount(data)), short);
  await row("catalog nodes", "catalog nodes", hasLines(headerLines + nodeCount(data)), short);

  const deregister = () => client.put(`agent/service/deregister/${scratch}`);
  agents.writeFile("one.hcl", `service {\n  name = "${scratch}"\n  port = 80\n}\n`);
  await row("services register", "services register one.hcl", says(scratch), {
    ...short,
    agent: client,
    after: deregister,
    batchMax: 1,
  });

  const listsTokens: Check = (output) => hasAtLeast(tokens.length + otherTokens)(output.match(/^AccessorID/gm) ?? []);
  await row("acl token list", "acl token list", listsTokens, long);
  await row("validate", "validate client.json services", says("is valid"), long);

  const checkServices = async (): Promise<void> => assertCount(await client.read("agent/services"), localServices.length);
  await row("reload", "reload", says("reload triggered"), { ...long, agent: client, after: checkServices });
}

async function snapshotRows(row: CommandRow, { agents, server, data: { tree, keys } }: Scene): Promise<void> {
  const key = keys[0]!;
  const changeKey = () => stampKey(server, key)(newStamp());
  const save = "snapshot save state.snap";

  // The later rows need the file, even if the row that saves it is not selected.
  await agents.run(save.split(" "));
  await row("snapshot save", save, says("Saved and verified"), { ...long, before: changeKey });
  await row("snapshot inspect", "snapshot inspect state.snap", says("Index"), long);
  await row("snapshot restore", "snapshot restore state.snap", says("Restored"), {
    ...long,
    operationsMax: 2,
    before: () => eventually(() => server.delete(`kv/${key.Key}`)),
    after: () => eventually(async () => assertCount(await server.read(`kv/${tree}/?keys`), keys.length)),
  });
}
