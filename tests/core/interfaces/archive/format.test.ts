import { createCrypto } from "../../../../adapters/ports/node-api/crypto.ts";
import { type Bytes, concat, equalBytes, piecesOf, utf8 } from "../../../../core/base/bytes.ts";
import { AgentError, messageOf } from "../../../../core/base/errors/errors.ts";
import {
  type ArchiveMeta,
  decompressArchive,
  parseMeta,
  readArchive,
  writeArchive,
} from "../../../../core/interfaces/archive/format.ts";
import { tarEnd, tarHeader, tarPadding } from "../../../../core/interfaces/archive/tar.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { stride } from "../../../support/repetitions.ts";

const crypto = createCrypto();
const anyBytes = fc.uint8Array({ maxLength: 3000 });

function metaOf(size: number): ArchiveMeta {
  return { version: 1, id: "2-13-1", index: 13, term: 2, servers: [{ id: "s1", address: "127.0.0.1:8300", voter: true }], size };
}

/** Yields `content` in pieces of `size` bytes. */
async function* pieces(content: Bytes, size: number): AsyncGenerator<Bytes> {
  for (let at = 0; at < content.length; at += size) yield content.subarray(at, at + size);
}

async function archived(state: Bytes): Promise<Bytes> {
  const parts: Bytes[] = [];
  const hash = crypto.sha256().update(state).digest();
  for await (const part of writeArchive(crypto, metaOf(state.length), hash, 1_700_000_000, pieces(state, 100))) parts.push(part);
  return concat(parts);
}

async function read(archive: Bytes, size = 1000): Promise<{ meta: ArchiveMeta; state: Bytes }> {
  const state: Bytes[] = [];
  const meta = await readArchive(crypto, pieces(archive, size), { onState: (piece) => void state.push(piece.slice()) });
  return { meta, state: concat(state) };
}

/** Returns the error text, or undefined if the archive is accepted. */
async function errorOf(reading: Promise<unknown>): Promise<string | undefined> {
  try {
    await reading;
    return undefined;
  } catch (error) {
    assert.ok(error instanceof AgentError && error.code === "rejected", messageOf(error));
    return error.message;
  }
}

function tarOf(files: Readonly<Record<string, string>>): Bytes {
  const parts = Object.entries(files).flatMap(([name, content]) => {
    const bytes = utf8(content);
    return [tarHeader({ name, size: bytes.length }, 0), bytes, tarPadding(bytes.length)];
  });
  return concat([...parts, tarEnd]);
}

const sumsOf = (files: Readonly<Record<string, string>>): string =>
  Object.entries(files)
    .map(([name, content]) => `${crypto.sha256().update(utf8(content)).digest().toHex()}  ${name}\n`)
    .join("");

describe("an archive of a snapshot", () => {
  it("readArchive returns what writeArchive wrote, for any chunk size", async () => {
    await fc.assert(
      fc.property(anyBytes, fc.integer({ min: 1, max: 2000 }), async (state, size) => {
        const found = await read(await archived(state), size);
        assert.deepEqual(found.meta, metaOf(state.length));
        assert.ok(equalBytes(found.state, state));
      }),
      { numRuns: 50 },
    );
  });

  it("readArchive rejects a snapshot with any byte changed", async () => {
    const archive = await archived(utf8("the state of a small cluster"));
    for (let at = 0; at < archive.length; at += stride) {
      for (const mask of [1 << (at % 8), 0x20]) {
        const flipped = archive.slice();
        flipped[at] = (archive[at] as number) ^ mask;
        assert.notEqual(await errorOf(read(flipped)), undefined, `byte ${at}`);
      }
    }
  });

  it("readArchive rejects a truncated snapshot", async () => {
    const archive = await archived(utf8("the state of a small cluster"));
    for (let length = 0; length < archive.length - tarEnd.length; length += 37)
      assert.notEqual(await errorOf(read(archive.subarray(0, length))), undefined, `length ${length}`);
  });

  it("readArchive rejects random bytes", async () => {
    await fc.assert(
      fc.property(anyBytes, async (bytes) => {
        assert.notEqual(await errorOf(read(bytes)), undefined);
      }),
    );
  });

  it("readArchive rejects an oversized state.bin from its tar header alone", async () => {
    const archive = tarHeader({ name: "state.bin", size: 5000 }, 0);
    assert.equal(
      await errorOf(readArchive(crypto, pieces(archive, 512), { stateBytesMax: 4999 })),
      "failed to read snapshot file: failed to read or write snapshot data: 5000 bytes exceed the limit of 4999",
    );
  });

  const meta = '{"Version":1}\n';
  const whole = { "meta.json": meta, "state.bin": "x" };
  const cases: readonly (readonly [string, Bytes, string])[] = [
    ["without files", tarEnd, 'failed checking integrity of snapshot: file missing for "meta.json"'],
    ["without SHA256SUMS", tarOf(whole), 'failed checking integrity of snapshot: file missing for "meta.json"'],
    [
      "without state.bin",
      tarOf({ "meta.json": meta, SHA256SUMS: sumsOf(whole) }),
      'failed checking integrity of snapshot: hash check failed for "state.bin"',
    ],
    ["with an unexpected file", tarOf({ ...whole, other: "", SHA256SUMS: sumsOf(whole) }), 'unexpected file "other" in snapshot'],
    [
      "with a malformed SHA256SUMS",
      tarOf({ ...whole, SHA256SUMS: "zz\n" }),
      "failed checking integrity of snapshot: no hex data for %x string",
    ],
    [
      "with an extra checksum",
      tarOf({ ...whole, SHA256SUMS: `${sumsOf(whole)}aabb  foo\n` }),
      'failed checking integrity of snapshot: list missing hash for "foo"',
    ],
    [
      "with broken metadata",
      tarOf({ ...whole, "meta.json": "{" }),
      "failed to decode snapshot metadata: unexpected end of JSON input",
    ],
    ["with a truncated tar header", new Uint8Array(100), "failed reading snapshot: unexpected EOF"],
    ["that is not a tar file", new Uint8Array(2000).fill(7), "failed reading snapshot: archive/tar: invalid tar header"],
  ];
  for (const [what, archive, text] of cases) {
    it(`readArchive returns Consul's error for a snapshot ${what}`, async () => {
      const error = await errorOf(read(archive));
      if (what === "with broken metadata")
        assert.match(error ?? "", /^failed to read snapshot file: failed to decode snapshot metadata: /);
      else assert.equal(error, `failed to read snapshot file: ${text}`);
    });
  }

  it("parseMeta ignores an ID or an address that is not a string", () => {
    const odd = { toString: 1 };
    const { id, servers } = parseMeta(utf8(JSON.stringify({ ID: odd, Configuration: { Servers: [{ ID: odd, Address: odd }] } })));
    assert.deepEqual({ id, servers }, { id: "", servers: [{ id: "", address: "", voter: false }] });
  });

  it("readArchive returns Consul's error for a snapshot that is not a gzip file", async () => {
    const opened = (file: Bytes) =>
      errorOf(
        readArchive(
          crypto,
          decompressArchive(file, (inner) => piecesOf(inner)),
        ),
      );
    assert.equal(await opened(utf8("")), "failed to decompress snapshot: EOF");
    assert.equal(await opened(utf8("hi")), "failed to decompress snapshot: unexpected EOF");
    assert.equal(await opened(utf8("not a gzip file")), "failed to decompress snapshot: gzip: invalid header");
  });
});
