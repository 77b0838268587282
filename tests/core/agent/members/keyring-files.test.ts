import { MemoryFileStore } from "../../../../adapters/ports/portable/storage/memory.ts";
import { openKeyrings } from "../../../../core/agent/members/keyring-files.ts";
import { text, utf8 } from "../../../../core/base/bytes.ts";
import { messageOf } from "../../../../core/base/errors/errors.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { recordingLogger } from "../../interfaces/endpoints/rpc-pair.ts";

const first = "tbLJg26ZJyJ9pK3qhc9jig==";
const second = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";
const mend = "Restore the file from a backup, or move it aside and start with `encrypt` set to the cluster's key";

interface Given {
  readonly encrypt?: string;
  readonly lan?: string;
  readonly wan?: string;
  readonly client?: boolean;
  readonly noWan?: boolean;
  readonly disabled?: boolean;
}

/** Starts with these files. Returns the result as text, and the files' contents after that. */
async function start(given: Given) {
  const files = new MemoryFileStore();
  if (given.lan !== undefined) await files.put("serf/local.keyring", utf8(given.lan));
  if (given.wan !== undefined) await files.put("serf/remote.keyring", utf8(given.wan));
  const log: string[] = [];
  const config = {
    server: given.client !== true,
    ports: { serfWan: given.noWan === true ? -1 : 8302 } as never,
    dataDir: "/data",
    encrypt: given.encrypt ?? "",
    disableKeyringFile: given.disabled ?? false,
    encryptVerifyIncoming: true,
    encryptVerifyOutgoing: true,
  };
  const opened = await openKeyrings({ config, files, logger: recordingLogger(log) }).catch((error) => messageOf(error));
  const content = async (name: string) => {
    const bytes = await files.get(name);
    return bytes === undefined ? undefined : text(bytes);
  };
  return {
    files,
    opened,
    keys:
      typeof opened === "string"
        ? opened
        : { lan: opened.lan?.keyring.encoded() ?? "plain", wan: opened.wan?.keyring.encoded() ?? "plain" },
    lan: await content("serf/local.keyring"),
    wan: await content("serf/remote.keyring"),
    log,
  };
}

describe("the keyring files", () => {
  it("openKeyrings creates a missing keyring file from `encrypt` for each gossip pool of the agent", async () => {
    const server = await start({ encrypt: first });
    assert.deepEqual([server.keys, server.lan, server.wan], [{ lan: [first], wan: [first] }, `["${first}"]`, `["${first}"]`]);
    const client = await start({ encrypt: first, client: true });
    assert.deepEqual([client.keys, client.lan, client.wan], [{ lan: [first], wan: "plain" }, `["${first}"]`, undefined]);
    const alone = await start({ encrypt: first, noWan: true });
    assert.deepEqual([alone.keys, alone.wan], [{ lan: [first], wan: "plain" }, undefined]);
  });

  it("openKeyrings prefers an existing file over `encrypt` and warns if it lacks that key", async () => {
    const same = await start({ encrypt: first, lan: `["${second}","${first}"]`, wan: `["${first}"]` });
    assert.deepEqual([same.keys, same.log], [{ lan: [second, first], wan: [first] }, []]);
    const other = await start({ encrypt: second, lan: `["${first}"]`, wan: `["${first}"]` });
    const warning = "warn: keyring doesn't include key provided with -encrypt, using keyring";
    assert.deepEqual([other.keys, other.log], [{ lan: [first], wan: [first] }, [warning, warning]]);
    assert.equal(other.lan, `["${first}"]`);
    // The missing file is rewritten, so its key differs from that of the other file.
    const half = await start({ encrypt: second, lan: `["${first}"]` });
    assert.deepEqual([half.keys, half.log], [{ lan: [first], wan: [second] }, [warning]]);
    assert.deepEqual((await start({ encrypt: "aGVsbG8=", lan: `["${first}"]`, client: true })).log, [warning]);
  });

  it("openKeyrings loads each pool's keys from its own file without `encrypt`", async () => {
    assert.deepEqual((await start({ lan: `["${first}"]` })).keys, { lan: [first], wan: "plain" });
    assert.deepEqual((await start({ wan: `["${first}"]` })).keys, { lan: "plain", wan: [first] });
    assert.deepEqual((await start({})).keys, { lan: "plain", wan: "plain" });
    assert.deepEqual((await start({ wan: "broken", client: true })).keys, { lan: "plain", wan: "plain" });
  });

  it("openKeyrings neither reads nor writes files with disable_keyring_file", async () => {
    assert.deepEqual((await start({ disabled: true, lan: `["${first}"]` })).keys, { lan: "plain", wan: "plain" });
    const given = await start({ disabled: true, encrypt: second, lan: "broken" });
    assert.deepEqual([given.keys, given.lan, given.wan], [{ lan: [second], wan: [second] }, "broken", undefined]);
  });

  it("changed gossip keys are written to their pool's keyring file in Consul's format", async () => {
    const { opened, files } = await start({ encrypt: first });
    assert.ok(typeof opened !== "string");
    await opened.lan?.storeKeys?.([second, first]);
    assert.equal(text((await files.get("serf/local.keyring")) ?? utf8("")), `[\n  "${second}",\n  "${first}"\n]`);
    assert.equal(text((await files.get("serf/remote.keyring")) ?? utf8("")), `["${first}"]`);
  });

  // The texts are Consul 1.8.7's, and ours also say which file is wrong and what to do.
  const broken: readonly (readonly [content: string, error: string])[] = [
    [`[\n"${first}`, `At 2:${first.length + 2}: unexpected end of JSON input`],
    ["", "At 1:1: unexpected end of JSON input"],
    ["xx", "At 1:1: invalid character 'x' looking for beginning of value"],
    ['{"a":1}', "the file must hold a list of strings"],
    [`["${first}", []]`, "the file must hold a list of strings"],
    ['["zz"]', "illegal base64 data at input byte 0"],
    ['["aGVsbG8="]', "key size must be 16, 24 or 32 bytes"],
    [`["${first}","aGVsbG8="]`, "key size must be 16, 24 or 32 bytes"],
    ["[null]", "the file must hold a list of strings"],
  ];
  for (const [content, error] of broken)
    it(`openKeyrings rejects a malformed keyring file: ${content}`, async () => {
      const { keys } = await start({ lan: content });
      assert.equal(keys, `Failed to configure keyring: ${error}. /data/serf/local.keyring cannot be read. ${mend}`);
      const wan = await start({ wan: content });
      assert.match(String(wan.keys), /remote\.keyring cannot be read/);
      assert.equal(wan.wan, content);
    });

  it("openKeyrings rejects a keyring file with no keys or more than 64", async () => {
    const none = `Failed to configure keyring: no keys present in keyring: /data/serf/local.keyring. ${mend}`;
    assert.deepEqual([(await start({ lan: "[]" })).keys, (await start({ lan: "null" })).keys], [none, none]);
    const many = JSON.stringify(Array.from({ length: 65 }, (_, fill) => new Uint8Array(16).fill(fill).toBase64()));
    assert.match(
      String((await start({ lan: many })).keys),
      /local\.keyring holds 65 keys, and 64 are the limit\. Remove old gossip keys from the file$/,
    );
  });

  it("openKeyrings rejects an `encrypt` key of the wrong length before it creates any file", async () => {
    const remedy = "The `encrypt` key has an invalid length; `consul keygen` makes a key";
    const made = await start({ encrypt: "aGVsbG8=" });
    assert.equal(made.keys, `Failed to configure keyring: Invalid key: key size must be 16, 24 or 32 bytes. ${remedy}`);
    assert.deepEqual([made.lan, made.wan], [undefined, undefined]);
    const disabled = await start({ encrypt: "aGVsbG8=", disabled: true });
    assert.equal(disabled.keys, `Failed to configure keyring: key size must be 16, 24 or 32 bytes. ${remedy}`);
  });

  it("openKeyrings returns keys or a keyring error for random file contents", async () => {
    const item = fc.oneof(fc.base64String({ maxLength: 48 }), fc.jsonValue(), fc.constant(first));
    const content = fc.oneof(
      fc.string(),
      fc.array(item, { maxLength: 4 }).map((list) => JSON.stringify(list)),
    );
    await fc.assert(
      fc.property(content, async (lan) => {
        const { keys } = await start({ lan });
        assert.ok(typeof keys !== "string" || keys.startsWith("Failed to configure keyring: "), String(keys));
      }),
    );
  });
});
