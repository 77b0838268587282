import { createHash } from "node:crypto";
import { createCrypto } from "../../../../adapters/node-api/crypto.ts";
import { createPersisted, type PersistedOptions } from "../../../../core/agent/local/persisted.ts";
import { checkDefinition, serviceDefinition } from "../../../../core/definitions/defaults.ts";
import { text, utf8 } from "../../../../core/types/bytes.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { checkFields } from "../../../support/registration.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";

const nameOf = (folder: string, hash: string, id: string): string => `${folder}/${createHash(hash).update(id).digest("hex")}`;
const ofConsul = (Port: number): string => JSON.stringify({ Service: { ID: "web", Service: "web", Port } });
const recordOf = ({ id }: { id: string }) => ({
  ...checkFields(id),
  node: "n",
  serviceName: "",
  serviceTags: [],
  createIndex: 0,
  modifyIndex: 0,
});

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
    persisted: createPersisted({
      files,
      logger,
      crypto: createCrypto(),
      clock: new VirtualClock(),
    } as unknown as PersistedOptions),
  };
}

describe("registrations on the disk", () => {
  it("that an earlier release wrote are read, and converted to Consul's format", async () => {
    const [service, check] = [nameOf("services", "md5", "web"), nameOf("checks", "md5", "c")];
    const probe = { id: "c", name: "c", http: "https://127.0.0.1/", interval: 1500, header: { A: ["1"] }, token: "t" };
    const { disk, persisted } = diskWith({
      [service]: JSON.stringify({ Service: { id: "web", name: "web", port: 80 } }),
      [check]: JSON.stringify({ Check: probe }),
    });
    assert.deepEqual(await persisted.services(), [serviceDefinition({ id: "web", name: "web", port: 80 })]);
    for (const _ of ["old", "converted"]) assert.deepEqual(await persisted.checks(recordOf), [checkDefinition(probe)]);
    assert.match(disk.get(service) ?? "", /"Service":"web"/);
    assert.match(disk.get(check) ?? "", /"Interval":1500000000/);
  });

  it("under both names are one, of which the newer is kept", async () => {
    const [md5, sha256] = [nameOf("services", "md5", "web"), nameOf("services", "sha256", "web")];
    const { disk, persisted } = diskWith({ [sha256]: ofConsul(1), [md5]: ofConsul(2) });
    assert.deepEqual(
      (await persisted.services()).map(({ port }) => port),
      [2],
    );
    assert.deepEqual([...disk], [[md5, ofConsul(2)]]);
  });

  it("that cannot be renamed are loaded, and deleted with their service", async () => {
    const { disk, persisted } = diskWith({ [nameOf("services", "sha256", "web")]: ofConsul(1) }, { isFull: true });
    assert.equal((await persisted.services()).length, 1);
    await persisted.forgetService("web");
    assert.equal(disk.size, 0);
  });

  it("do not include somebody's copy of a file, which is left alone", async () => {
    const copy = `${nameOf("services", "md5", "web")}.bak`;
    const { disk, logged, persisted } = diskWith({ [copy]: ofConsul(1) });
    assert.deepEqual(await persisted.services(), []);
    assert.deepEqual([...disk.keys()], [copy]);
    assert.match(logged.join(), /"warn".*\.bak/);
  });

  for (const [content, reason] of [
    ['{"Token":"secret', /no JSON object/],
    ['{"Token":"secret","Service":{"Service":"web","Port":"80"}}', /Port is not a whole number/],
    ['{"Service":{"Service":"web","PeerName":"east"}}', /peerings/],
    ['{"Service":{"Service":"web","Namespace":"team"}}', /Enterprise/],
    ["{}", /no name/],
  ] as const)
    it(`that cannot be read are reported and left alone: ${content}`, async () => {
      const { disk, logged, persisted } = diskWith({ [nameOf("services", "md5", "web")]: content });
      assert.deepEqual(await persisted.services(), []);
      assert.match(logged.join(), /"error".*services\/[0-9a-f]{32}/);
      assert.match(logged.join(), reason);
      assert.doesNotMatch(logged.join(), /secret/);
      assert.equal(disk.size, 1);
    });
});
