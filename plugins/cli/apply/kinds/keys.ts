/** A key is a file below kv/. Those that cannot be files are in kv.json, as in `kv export`. */

import { type Bytes, emptyBytes, fileText, utf8 } from "../../../../core/base/bytes.ts";
import { commonPrefix } from "../../../../core/base/text/common-prefix.ts";
import { stringifyWithExactFlags } from "../../../../core/formats/http-api/kv-flags.ts";
import { type ImportEntry, parseKvExport } from "../../../shared/kv-export-file.ts";
import { type KvOperation, urlSafePrefix } from "../../../shared/kv-transactions.ts";
import { type KvPair, receivePairs } from "../../api/kv.ts";
import { type KeyWriteError, tryKeys, writeKeys } from "../../api/kv-writer.ts";
import { PathAllocator } from "../file-names.ts";
import { ownershipPrefix } from "../ownership.ts";
import type { Change, Kind, Resource, StoredResource } from "../resource.ts";

const directory = "kv";
const listFile = "kv.json";

export const keys: Kind = {
  noun: "key",
  paths: [directory, listFile],

  parse(path, files) {
    const value = files.get(path) as Bytes;
    if (path === listFile) return parseKvExport(fileText(value, "the file"), "").map(keyOf);
    return [keyOf({ key: path.slice(directory.length + 1), flags: "0", value })];
  },

  validate({ name }) {
    if (name.startsWith(ownershipPrefix)) throw new Error(`the keys below ${ownershipPrefix} are reserved for "consul apply"`);
  },

  async read(api, scope) {
    const resources: StoredResource[] = [];
    const omitted: string[] = [];
    const take = (pair: KvPair): void => {
      if (pair.key.startsWith("/")) omitted.push(`the key ${pair.key}, because it begins with "/"`);
      if (!(scope?.names.has(pair.key) ?? belongsInDump(pair))) return;
      const resource = keyOf({ ...pair, flags: String(pair.flags) });
      resources.push({ ...resource, index: Number(pair.modifyIndex), isLocked: pair.session !== "" });
    };

    let isFiltered = false;
    for (const prefix of scope === undefined ? [""] : keyPrefixesOf([...scope.names])) {
      const outcome = await receivePairs(api, prefix, take);
      isFiltered ||= outcome.isFiltered;
    }
    return { resources, isFiltered, omitted };
  },

  permission: (name, action) => ({ resource: "key", action, name }),

  async check(api, changes) {
    await tryKeys(api, changes.map(operationOf)).catch(({ key, message }: KeyWriteError) => {
      throw new Error(`The agent refuses the key ${key}: ${message}`);
    });
  },

  write: (api, changes, onWritten) => writeKeys(api, changes.map(operationOf), ({ length }) => onWritten(length)),

  toFiles(resources) {
    const files = new Map<string, Bytes>();
    const paths = new PathAllocator();
    const others: object[] = [];
    // In reverse order, "a/b" comes before "a". So a key never takes the name of a whole directory.
    for (const { name, fields, body = emptyBytes } of resources.toReversed()) {
      const path = `${directory}/${name}`;
      if (fields["Flags"] === undefined && paths.take(path)) files.set(path, body);
      else others.push({ key: name, flags: fields["Flags"] ?? "0", value: body.toBase64() });
    }

    if (others.length > 0) files.set(listFile, utf8(`${stringifyWithExactFlags(others.reverse(), "\t")}\n`));
    return files;
  },
};

function keyOf({ key, flags, value }: ImportEntry): Resource {
  return { name: key, fields: flags === "0" ? {} : { Flags: flags }, body: value };
}

/** Locks and semaphores belong to running programs. No command writes a key with a leading "/". */
function belongsInDump({ key, session, lockIndex }: KvPair): boolean {
  const isLock = session !== "" || lockIndex > 0n || key.endsWith("/.lock");
  return !isLock && !key.startsWith(ownershipPrefix) && !key.startsWith("/");
}

function operationOf({ name, before, after }: Change): KvOperation {
  const Index = before?.index ?? 0;
  if (after === undefined) return { Verb: "delete-cas", Key: name, Index };
  return {
    Verb: "cas",
    Key: name,
    Index,
    Flags: String(after.fields["Flags"] ?? 0),
    Value: (after.body ?? emptyBytes).toBase64(),
  };
}

/** With more top-level names than this, one large read is cheaper than one for each. */
const prefixesMax = 64;

/** A few prefixes that cover all these keys, and little else. */
export function keyPrefixesOf(names: readonly string[]): readonly string[] {
  const groups = [...Map.groupBy(names, (name) => name.split("/", 1)[0]).values()];
  return (groups.length > prefixesMax ? [names] : groups).map((group) => urlSafePrefix(commonPrefix(group)));
}
