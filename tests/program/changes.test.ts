/** docs/guides/changes.md, typed into a terminal. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent, temporaryFolder } from "../support/program.ts";
import { type ChangeJson, openChanges, take } from "../support/server-sent-events.ts";

describe("the change stream and KV history", () => {
  const folder = temporaryFolder();
  const file = join(folder, "memory.hcl");
  let agent: RunningAgent;
  before(async () => {
    writeFileSync(
      file,
      'kv_history { prefixes = [{ prefix = "off/", max_versions = 0 }, { prefix = "off/on/", max_versions = 5 }] }',
    );
    agent = await RunningAgent.start({ args: ["-dev", `-config-file=${file}`] });
  });
  after(() => agent.stop());

  const put = (key: string, value = "") => agent.request("PUT", `/v1/kv/${key}`, value);
  const changes = (query: string) => agent.json(`/v1/changes?${query}`) as Promise<ChangeJson[]>;
  const events = (query: string, headers = {}) =>
    openChanges(`http://127.0.0.1:${agent.ports.http}/v1/changes?${query}`, headers);
  const versions = async (key: string) =>
    ((await agent.json(`/v1/kv/${key}?history`)) as { Version: number }[]).map(({ Version }) => Version);
  const named = (all: readonly ChangeJson[]) => all.map(({ Kind, After }) => After?.["Key"] ?? Kind);
  const said = async (line: string) => {
    const { code, stdout, stderr } = await agent.consul(line.split(" "));
    return code === 0 ? stdout : `${code}: ${stderr}`;
  };

  it("GET /v1/changes continues from the index of another read, and blocks until a matching change", async () => {
    await put("poll/a", "1");
    const { headers, body } = await agent.request("GET", "/v1/kv/poll/a");
    const query = `prefix=poll/&index=${headers["x-consul-index"]}`;
    assert.deepEqual(await changes(`${query}&wait=10ms`), []);
    const waiting = changes(query);
    await put("other");
    await put("poll/a", "2");
    const records = (await waiting).flatMap(({ Before, After }) => [Before, After]);
    assert.deepEqual(records, [JSON.parse(body), await agent.json("/v1/kv/poll/a")].flat());
  });

  it("GET /v1/changes streams server-sent events, and resumes mid-transaction from Last-Event-ID", async () => {
    const first = await events("prefix=sse/&after=now");
    await agent.request("PUT", "/v1/txn", JSON.stringify(["sse/a", "sse/b"].map((Key) => ({ KV: { Verb: "set", Key } }))));
    const seen = await take(first, 1);
    const second = await events("prefix=sse/&after=now", { "Last-Event-ID": seen[0]?.ID });
    await put("sse/c");
    assert.deepEqual(named([...seen, ...(await take(second, 2))]), ["sse/a", "sse/b", "sse/c"]);
  });

  it("GET /v1/changes sends a reset and the full state for a future index and after a snapshot restore", async () => {
    await said("kv history -enable state/");
    await put("state/a");
    assert.deepEqual(named(await changes("prefix=state/&index=999999")), ["reset", "state/a", "ready"]);
    await put("state/a", "2");
    await said(`snapshot save ${folder}/saved`);
    const stream = await events("prefix=state/&after=now");
    await said(`snapshot restore ${folder}/saved`);
    assert.deepEqual(named(await take(stream, 3)), ["reset", "state/a", "ready"]);
    assert.equal((await versions("state/a")).length, 2, "an archive holds the history");
  });

  it("`consul kv history -disable` purges a prefix's history, and /v1/changes then omits its old values", async () => {
    for (const value of ["1", "2"]) await put("purged/a", value);
    assert.match(await said("kv history -disable purged/"), /off and purged/);
    assert.equal((await versions("purged/a")).length, 1);
    const written = (await changes("prefix=purged/")).map(({ After }) => [After?.["Value"], After?.["ValueOmitted"]]);
    assert.deepEqual(written, [
      [null, true],
      [btoa("2"), undefined],
    ]);
    assert.match(await said("kv history -prefixes"), /^Prefix +History\n\(all keys\) +on\npurged\/ +off\n/);
    assert.match(await said("kv history -disable"), /^1: .*either by a prefix, or by -all/);
    assert.match(await said("kv history -disable "), /^1: The KEY_OR_PREFIX argument is empty/);
    assert.equal((await agent.request("DELETE", "/v1/operator/kv-history?prefix=")).status, 400);
  });

  it("GET /v1/changes and KV history reads reject invalid parameters with 400 and an explanation", async () => {
    for (const [path, text] of [
      ["changes?kind=keys", /"keys": the kinds are leader, /],
      ["changes?stream&after=1-x", /"1-x": expected the ID/],
      ["changes?last=-1", /expected a number/],
      ["changes?values=no", /expected true or false/],
      ["changes?node=a&node=b", /one node only/],
      ["changes?filter=a", /no filter expression/],
      ["kv/a?version=x", /that \?history lists/],
      ["kv/a?version=1&recurse", /Conflicting flags/],
      ["kv/a?history&raw", /Name it with \?version/],
    ] as const) {
      const { status, body } = await agent.request("GET", `/v1/${path}`);
      assert.equal(status, 400, path);
      assert.match(body, text);
    }
  });

  it("`consul kv history`, `kv diff` and `kv restore` list, compare and restore the versions of a key", async () => {
    await put("app?flags=7", "port = 80\nhost = a");
    await put("app", "port = 81\nhost = a");
    const [second, first] = await versions("app");
    assert.match(
      await said("kv history app"),
      new RegExp(`^Version +Time +Bytes +Value\n${second} +20\\S+Z +18 +port = 81 host = a\n${first} `),
    );
    assert.equal(await said(`kv history app -version ${first}`), "port = 80\nhost = a\n");
    assert.equal((await agent.request("GET", `/v1/kv/app?version=${first}&raw`)).body, "port = 80\nhost = a");
    assert.equal(
      (await said(`kv diff app ${first} ${second}`)).replace(/\t.*/g, ""),
      `Flags: 7 -> 0\n--- app@${first}\n+++ app@${second}\n@@ -1,2 +1,2 @@\n-port = 80\n+port = 81\n host = a\n`,
    );
    assert.equal(
      await said("kv restore app -version 1"),
      `1: Error! app has no version 1. These are kept: ${second}, ${first}\n`,
    );
    assert.equal(await said(`kv restore app -version ${first}`), `Success! Restored version ${first} of: app\n`);
    await agent.request("DELETE", "/v1/kv/app");
    await said("kv restore app");
    assert.match(await said("kv get -detailed app"), /Flags +7\n[^$]*Value +port = 80/);
  });

  it("`consul watch -type=changes` passes every change to its handler, including those made while it runs", async () => {
    await put("watch/a", "1");
    const write = (value: string) => `curl -sX PUT -d ${value} $CONSUL_HTTP_ADDR/v1/kv/watch/a >/dev/null`;
    const child = `cat; mkdir ${folder}/ran 2>/dev/null && ${write("2")} && ${write("1")}`;
    const { stdout } = await agent.consul(["watch", "-type=changes", "-prefix=watch/", child]);
    const calls = stdout.trim().split("\n");
    assert.deepEqual(
      calls.map((line) => (JSON.parse(line) as ChangeJson[]).map(({ After }) => atob(String(After?.["Value"])))),
      [["1"], ["2", "1"]],
    );
  });

  it("kv_history and changes.max_count limit the retained history, and are reloadable", async () => {
    for (const value of ["1", "2"]) for (const key of ["off/a", "off/on/a"]) await put(key, value);
    assert.deepEqual([(await versions("off/a")).length, (await versions("off/on/a")).length], [1, 2]);
    writeFileSync(file, "changes { max_count = -1 }");
    assert.match(await said("reload"), /changes.max_count cannot be -1. Must be between 0 and 1000000/);
    writeFileSync(file, "changes { max_count = 2 }");
    await said("reload");
    await put("off/a", "3");
    assert.deepEqual([(await changes("")).length, (await versions("off/a")).length], [2, 2]);
  });
});
