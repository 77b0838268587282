import { createHash } from "node:crypto";
import { createCrypto } from "../../../../adapters/node-api/crypto.ts";
import { createLocalPersistence, type LocalPersistenceOptions } from "../../../../core/agent/local/persisted.ts";
import { text, utf8 } from "../../../../core/types/bytes.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";

const nameOf = (folder: string, hash: string, id: string): string => `${folder}/${createHash(hash).update(id).digest("hex")}`;
const ofConsul = (Port: number): string => JSON.stringify({ Service: { ID: "web", Service: "web", Port } });

function diskWith(contents: Readonly<Record<string, string>>, { isFull = false } = {}) {
  const disk = new Map(Object.entries(contents));
  const logged: string[] = [];
  const files = {
    list: async (prefix: string) => [...disk.keys()].filter((name) => name.startsWith(prefix)).sort(),
    get: async (name: string) => utf8(disk.get(name) ?? ""),
    put: async (name: string, content: Uint8Array) =>
      isFull ? Promise.reject(new Error("no space")) : disk.set(name, text(content)),
    delete: async (name: string) => disk.delete(name),
  };
  const logger = { log: (...parts: unknown[]) => logged.push(JSON.stringify(parts)) };
  return {
    disk,
    logged,
    persisted: createLocalPersistence({
      files,
      logger,
      crypto: createCrypto(),
      clock: new VirtualClock(),
    } as unknown as LocalPersistenceOptions),
  };
}

describe("persisted registrations", () => {
  it("a service persisted under both its MD5 and SHA-256 file names keeps only the MD5 file", async () => {
    const [md5, sha256] = [nameOf("services", "md5", "web"), nameOf("services", "sha256", "web")];
    const { disk, persisted } = diskWith({ [sha256]: ofConsul(1), [md5]: ofConsul(2) });
    assert.deepEqual(
      (await persisted.services()).map(({ port }) => port),
      [2],
    );
    assert.deepEqual([...disk], [[md5, ofConsul(2)]]);
  });

  it("a persisted service file that cannot be renamed is loaded, and deleted with its service", async () => {
    const { disk, persisted } = diskWith({ [nameOf("services", "sha256", "web")]: ofConsul(1) }, { isFull: true });
    assert.equal((await persisted.services()).length, 1);
    await persisted.forgetService("web");
    assert.equal(disk.size, 0);
  });

  it("a .bak copy of a persisted service file is skipped with a warning and kept", async () => {
    const copy = `${nameOf("services", "md5", "web")}.bak`;
    const { disk, logged, persisted } = diskWith({ [copy]: ofConsul(1) });
    assert.deepEqual(await persisted.services(), []);
    assert.deepEqual([...disk.keys()], [copy]);
    assert.match(logged.join(), /"warn".*\.bak/);
  });

  for (const [content, reason] of [
    ['{"Token":"secret', /not a JSON object/],
    ['{"Token":"secret","Service":{"Service":"web","Port":"80"}}', /Port is not a whole number/],
    ['{"Service":{"Service":"web","PeerName":"east"}}', /peerings/],
    ['{"Service":{"Service":"web","Namespace":"team"}}', /Enterprise/],
    ['{"Service":{"Service":"web","Tags":["a",1]}}', /Tags is not text/],
    ['{"Service":{"Service":"web","Meta":{"a":1}}}', /Meta is not text/],
    ["{}", /no name/],
  ] as const)
    it(`an invalid service file is logged and kept: ${content}`, async () => {
      const { disk, logged, persisted } = diskWith({ [nameOf("services", "md5", "web")]: content });
      assert.deepEqual(await persisted.services(), []);
      assert.match(logged.join(), /"error".*services\/[0-9a-f]{32}/);
      assert.match(logged.join(), reason);
      assert.doesNotMatch(logged.join(), /secret/);
      assert.equal(disk.size, 1);
    });
});
