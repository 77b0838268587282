/** `consul kv restore -recurse`, and `kv history` for a prefix. */
import { aclConfig, hcl, managementSecret, tokenWith } from "../support/acl.ts";
import { type AgentHandle, createAgent, createCluster } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { typeHere } from "../support/type-here.ts";
import { waitFor } from "../support/wait-limit.ts";

function operatorAt(agent: AgentHandle, token = "") {
  const { kv, lock } = agent.createClient({ token });
  const env = { CONSUL_HTTP_ADDR: String(agent.url), CONSUL_HTTP_TOKEN: token };
  return {
    kv,
    lock,
    async type(line: string): Promise<string> {
      const { code, stdout, stderr } = await typeHere(["kv", ...line.split(" ")], { env });
      return code === 0 ? stderr + stdout : `${code}: ${stderr}`;
    },
    /** Returns the index of the write. */
    async put(key: string, value: string, flags = 0n): Promise<number> {
      await kv.put(key, value, { flags });
      return (await kv.get(key))!.index;
    },
    tree: async () => (await kv.list("app/")).map(({ key, text, flags }) => `${key}=${text} ${flags}`),
  };
}

describe("consul kv restore -recurse", () => {
  it("kv restore -recurse undoes writes, creations and deletions through a client agent, and can itself be undone", async () => {
    await using cluster = await createCluster({ servers: 1, clients: 1 });
    const { kv, type, put, tree } = operatorAt(cluster.clients[0]!);
    await type("history -enable app/");
    await put("app/changed", "1", 2n ** 63n);
    await put("app/deleted", "1");
    const index = await put("app/same", "1");
    const good = await tree();
    await put("app/changed", "2");
    await put("app/new", "2");
    await kv.delete("app/deleted");
    await put("apple", "2");
    const bad = await tree();
    assert.match(await type("history app/"), /^Version +Time +Key +Bytes +Value\n\d+ +\S+ +app\/deleted +- +\(deleted\)\n/);

    const restore = `restore -recurse -index=${index} app/`;
    assert.match(
      await type(`${restore} -dry-run`),
      /^update app\/changed\ncreate app\/deleted\ndelete app\/new\nDry run.* 3 keys/,
    );
    assert.deepEqual(await tree(), bad);

    const output = await type(restore);
    assert.deepEqual(await tree(), good);
    assert.match(await type(restore), /^No key needs to change/);

    await type(`restore -recurse ${/To undo this, restore with (-index=\d+)/.exec(output)![1]} app/`);
    assert.deepEqual(await tree(), bad);
  });

  it("kv restore -recurse -time restores a deleted tree of 1,500 keys, of which an interrupted run has written some", async () => {
    await using agent = await createAgent();
    const { kv, type, put, tree } = operatorAt(agent);
    await type("history -enable app/");
    for (let batch = 0; batch < 30; batch++)
      await kv.transaction(Array.from({ length: 50 }, (_, at) => ({ verb: "set", key: `app/${batch}/${at}`, value: "1" })));
    const good = await tree();
    const [{ Time }] = JSON.parse(await type("history -format=json app/"));
    await waitFor(
      async () => Date.now(),
      (now) => now > Date.parse(Time) + 1,
    );
    await kv.delete("app/", { recurse: true });
    await put("app/0/0", "1");

    assert.match(await type(`restore -recurse -time=${Time} app/`), /Success! Restored 1499 keys/);
    assert.deepEqual(await tree(), good);
  });

  it("kv restore -recurse writes nothing if the history is off, began later, or has lost a version", async () => {
    await using cluster = await createCluster({ servers: 1, config: { kv_history: { max_versions: 3 } } });
    const { kv, type, put, tree } = operatorAt(cluster.servers[0]!);
    const beforeHistory = await put("app/lost", "1");
    await kv.delete("app/lost");
    assert.match(await type("restore -recurse -time=1h app/"), /^1: .*the history is off for the prefix "app\/"/);

    await type("history -enable app/");
    for (const point of ["-time=1h", `-index=${beforeHistory}`])
      assert.match(await type(`restore -recurse ${point} app/`), /^1: .*history of "app\/" reaches back only to -index=/);

    const first = await put("app/busy", "1");
    for (const value of ["2", "3", "4"]) await put("app/busy", value);
    assert.match(await type(`restore -recurse -index=${first} app/`), /^1: .*history of "app\/busy" reaches back only/);
    assert.deepEqual(await tree(), ["app/busy=4 0"]);
  });

  it("kv restore -recurse leaves held locks and prefixes without a history alone, and says so", async () => {
    await using agent = await createAgent();
    const { type, put, tree, lock } = operatorAt(agent);
    await type("history -enable app/");
    await type("history -disable app/secrets/");
    const index = await put("app/a", "1");
    await put("app/a", "2");
    await put("app/secrets/a", "2");
    await lock("app/.lock", async () => {
      const output = await type(`restore -recurse -index=${index} app/`);
      assert.match(output, /history is off: app\/secrets\/\n.*it is a lock: app\/.lock\nupdate app\/a\nRestoring/);
      assert.deepEqual((await tree()).slice(1), ["app/a=1 0", "app/secrets/a=2 0"]);
    });
  });

  it("kv restore -recurse refuses a token that cannot see a deleted key, or cannot write all keys", async () => {
    await using agent = await createAgent({ config: aclConfig });
    const admin = operatorAt(agent, managementSecret);
    await admin.type("history -enable app/");
    await admin.put("app/hidden", "1");
    const restore = `restore -recurse -index=${await admin.put("app/a", "1")} app/`;
    await admin.kv.delete("app/", { recurse: true });
    const holderOf = async (rules: string) => operatorAt(agent, await tokenWith(agent.fetch, hcl(rules)));

    const halfBlind = await holderOf("key_prefix:app/:write key:app/hidden:deny");
    assert.match(await halfBlind.type(restore), /^1: .*may not read all keys/);
    assert.match(await halfBlind.type("history app/"), /^Warning(?!.*hidden).*app\/a/s);
    assert.match(await operatorAt(agent).type(restore), /^1: .*may not read all keys/);
    const halfReader = await holderOf("key_prefix:app/:write key:app/hidden:read");
    assert.match(await halfReader.type(restore), /^1: .*needs key:write for all keys/);
    assert.deepEqual(await admin.tree(), []);
    assert.match(await (await holderOf("key_prefix:app/:write")).type(restore), /Restored 2 keys/);
  });

  it("kv restore rejects a missing or ambiguous point in time, and a dry run without -recurse", async () => {
    await using agent = await createAgent();
    const { type } = operatorAt(agent);
    assert.match(await type("restore -recurse app/"), /either -time or -index/);
    assert.match(await type("restore -recurse -time=2027-01-08T09:30:00 app/"), /a time with its zone/);
    assert.match(await type("restore -dry-run app/a"), /-dry-run needs -recurse/);
  });
});
