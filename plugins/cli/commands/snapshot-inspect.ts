/** `consul snapshot inspect` and `decode`: show the content of a snapshot file. */

import { compareAsUtf8 } from "../../../core/base/bytes.ts";
import type { ExactJson } from "../../../core/base/types/json.ts";
import { indentJson, jsonInInsertionOrder } from "../../../core/formats/go/json-write.ts";
import { type ArchiveMeta, raftMeta, readArchive } from "../../../core/interfaces/archive/format.ts";
import { type ArchiveFile, openArchive, visitArchiveRecords } from "../../../core/interfaces/archive/verify.ts";
import { CommandError, defineCommand, orFail, printLine } from "../command.ts";
import type { CliContext } from "../context.ts";
import { narrowingFlag, switchFlag } from "../flags.ts";
import { formatRecord } from "../table.ts";
import { readSnapshotFile, verifySnapshot, warnBeforeRestoreInConsul } from "./snapshot.ts";

const inspect = defineCommand({
  usage: "consul snapshot inspect [options] FILE",
  description: `
Verifies a snapshot file, and shows its index, its term, and the number and size of its records by type. Needs no agent.
Snapshots of the original Consul can be inspected as well.`,
  examples: [
    { purpose: "Look at a backup", line: "consul snapshot inspect backup.snap" },
    { purpose: "Find the largest key prefixes", line: "consul snapshot inspect -kvdetails -kvdepth=1 backup.snap" },
  ],
  flags: {
    format: { kind: "string", initial: "pretty", placeholder: "pretty|json", help: "The output format." },
    kvdetails: switchFlag("Also show the number and size of keys by prefix."),
    kvdepth: { kind: "int", initial: 2, help: "With -kvdetails: how many segments of a key form its prefix." },
    kvfilter: narrowingFlag("With -kvdetails: count only the keys that begin with this.", "prefix"),
  },
  async run({ context, args, flags }) {
    if (flags.format !== "pretty" && flags.format !== "json")
      throw new CommandError(`Error outputting enhanced snapshot data: Unknown format: ${flags.format}`);
    if (flags.kvdepth < 0) throw new CommandError("-kvdepth must not be negative");
    const file = await openFile(context, args[0] ?? "");
    const verified = await orFail("Error reading snapshot", verifySnapshot(context, file));
    warnBeforeRestoreInConsul(context, verified);
    const types = new Map<string, Usage>();
    const prefixes = new Map<string, Usage>();
    await readRecords(context, file, (record) => {
      count(types, record.typeName, record.size);
      const key = flags.kvdetails ? record.kvKey() : undefined;
      if (key?.startsWith(flags.kvfilter)) count(prefixes, key.split("/").slice(0, flags.kvdepth).join("/"), record.size);
    });
    const report = reportOf(verified.meta, { types: largestFirst(types), prefixes: largestFirst(prefixes) });
    printLine(context, flags.format === "json" ? indentJson(jsonInInsertionOrder(report), "   ") : formatReport(report));
    return 0;
  },
});

const decode = defineCommand({
  usage: "consul snapshot decode [options] FILE",
  description: `
Verifies the checksums of a snapshot file, and prints its header and each record as a line of JSON with the fields Data and
Type. Values of keys are in base64, and durations in nanoseconds. Needs no agent.

The output contains all secrets: those of tokens, and the keys of the CA.`,
  examples: [
    { purpose: "List the keys in a backup", line: `consul snapshot decode backup.snap | jq 'select(.Type == "KVS").Data.Key'` },
  ],
  flags: {},
  async run({ context, args }) {
    const file = await openFile(context, args[0] ?? "");
    const meta = await orFail("Error reading snapshot", readArchive(context.crypto, openArchive(file, context.compression)()));
    const print = (Type: string, Data: ExactJson): void => printLine(context, jsonInInsertionOrder({ Data, Type }));
    print("SnapshotHeader", raftMeta(meta));
    await readRecords(context, file, (record) => print(record.typeName, record.json()));
    return 0;
  },
});

export const commands = { inspect, decode };

/** The file is read several times. Only a regular file allows that, so a pipe is held in memory. */
async function openFile(context: CliContext, path: string): Promise<ArchiveFile> {
  if (/(?:^|[/\\])state\.bin$/i.test(path))
    throw new CommandError(`Proconsul does not read a bare state.bin. Give a file of "consul snapshot save" instead of ${path}.`);
  const isFile = (await orFail("Error opening snapshot file", context.host.stat(path)))?.kind === "file";
  return isFile ? () => context.host.readPieces(path) : readSnapshotFile(context, path);
}

async function readRecords(
  context: CliContext,
  file: ArchiveFile,
  visit: Parameters<typeof visitArchiveRecords>[2],
): Promise<void> {
  const reading = visitArchiveRecords(context.crypto, openArchive(file, context.compression), visit);
  await orFail("Error extracting snapshot data", reading);
}

/** `Sum` is in bytes. */
type Usage = { readonly Name: string; readonly Sum: number; readonly Count: number };

const prefixesMax = 1_000_000;

function count(usages: Map<string, Usage>, Name: string, size: number): void {
  const { Sum = 0, Count = 0 } = usages.get(Name) ?? {};
  usages.set(Name, { Name, Sum: Sum + size, Count: Count + 1 });
  if (usages.size > prefixesMax)
    throw new CommandError(`The keys have more than ${prefixesMax} prefixes. Lower -kvdepth, or give -kvfilter.`);
}

function largestFirst(usages: ReadonlyMap<string, Usage>): readonly Usage[] {
  return [...usages.values()].sort((left, right) => right.Sum - left.Sum || compareAsUtf8(left.Name, right.Name));
}

function reportOf(meta: ArchiveMeta, { types, prefixes }: Readonly<Record<"types" | "prefixes", readonly Usage[]>>) {
  const total = (usages: readonly Usage[]): number => usages.reduce((sum, { Sum }) => sum + Sum, 0);
  return {
    Meta: { ID: meta.id, Size: meta.size, Index: meta.index, Term: meta.term, Version: meta.version },
    Stats: types,
    StatsKV: prefixes.length === 0 ? null : prefixes,
    TotalSize: total(types),
    TotalSizeKV: total(prefixes),
  };
}

function formatReport({ Meta, Stats, StatsKV, TotalSize, TotalSizeKV }: ReturnType<typeof reportOf>): string {
  const rule = [" ----", "----", "----"];
  const table = (title: string, usages: readonly Usage[], total: number): string[][] => [
    [` ${title}`, "Count", "Size"],
    rule,
    ...usages.map(({ Name, Count, Sum }) => [` ${Name}`, String(Count), formatSize(Sum)]),
    rule,
    [" Total", "", formatSize(total)],
  ];
  const tables = [Object.entries(Meta).map(([name, value]) => [` ${name}`, String(value)]), table("Type", Stats, TotalSize)];
  if (StatsKV !== null) tables.push(table("Key Name", StatsKV, TotalSizeKV));
  return tables.map(formatRecord).join("\n\n");
}

/** For example "1.2KB". As in Go, a tie is rounded to the even digit. */
function formatSize(bytes: number): string {
  if (bytes === 0) return "0";
  const power = Math.floor(Math.log2(bytes) / 10);
  const tenths = (10 * bytes) / 1024 ** power;
  return `${(tenths % 2 === 0.5 ? Math.floor(tenths) : Math.round(tenths)) / 10}${["B", "KB", "MB", "GB"][power]}`;
}
