/** `proconsul/storage` with stores that behave as a user's might. */
import { type KeyValueStore, keyValueStorage } from "../../adapters/storage/storage.ts";
import { entry } from "../../adapters/storage/test-data.ts";
import { testKeyValueStore } from "../../adapters/storage/testing.ts";
import { assert, describe, it } from "../support/harness.ts";

/** Returns Buffers, as database drivers do. */
function createMapStore(): KeyValueStore {
  const values = new Map<string, Uint8Array>();
  const names = (prefix: string) => [...values.keys()].filter((name) => name.startsWith(prefix)).sort();
  return {
    get: async (name) => values.get(name),
    names: async (prefix) => names(prefix),
    contents: async (prefix) => names(prefix).map((name) => values.get(name) as Uint8Array),
    async change(changes) {
      for (const [name, content] of changes) {
        if (content === undefined) values.delete(name);
        else values.set(name, Buffer.from(content));
      }
    },
    async close() {},
  };
}

const openWith = (methods: object) => keyValueStorage(async () => ({ ...createMapStore(), ...methods }))("data");

describe("a user's key-value store", () => {
  testKeyValueStore(it, async () => {
    const store = createMapStore();
    return { open: async () => store, dispose: async () => {} };
  });

  it("the contract tests fail for a store that loses its data, and still dispose of the fixture", async () => {
    const tests: (() => Promise<void>)[] = [];
    let disposals = 0;
    testKeyValueStore(
      (_, body) => tests.push(body),
      async () => ({ open: async () => createMapStore(), dispose: async () => void disposals++ }),
    );

    await assert.rejects(tests[0] ?? assert.fail(), { name: "AssertionError" });
    assert.equal(disposals, 1);
  });

  it("keyValueStorage reports a missing function, dataDir or method, and a result of the wrong type", async () => {
    assert.throws(() => keyValueStorage({} as never), /openStore must be a function/);
    await assert.rejects(keyValueStorage(async () => createMapStore())(undefined), /Pass "dataDir"/);
    await assert.rejects(openWith({ names: undefined }), /"names" of the key-value store must be a function/);
    await assert.rejects(openWith({ get: () => null }), /get\(\) must be a Uint8Array/);
    await assert.rejects(openWith({ names: () => [1] }), { code: "storage-failed" });
    await assert.rejects(openWith({ contents: () => ["text"] }), { code: "storage-failed" });
  });

  it("keyValueStorage copies a Buffer that its caller reuses", async () => {
    const { files } = await openWith({});
    const content = Buffer.of(1);
    const writes = [files.put("a", content), files.append("a", content)];
    content.fill(2);

    await Promise.all(writes);
    assert.deepEqual(await files.get("a"), Uint8Array.of(1, 1));
  });

  it("keyValueStorage truncates entries whose write was committed but reported as failed", async () => {
    const store = createMapStore();
    let losesReply = false;
    const change: KeyValueStore["change"] = async (changes) => {
      await store.change(changes);
      if (losesReply) throw new Error("connection reset");
    };
    const { raft } = await openWith({ ...store, change });

    losesReply = true;
    await assert.rejects(raft.write({ entries: [entry(1, 1), entry(2, 1)] }), { code: "storage-failed" });
    losesReply = false;
    await raft.write({ truncateFrom: 1, entries: [entry(1, 2)] });

    assert.deepEqual((await raft.load()).entries, [entry(1, 2)]);
  });
});
