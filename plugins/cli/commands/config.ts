/** `consul config`: writes, reads, lists and deletes config entries. */

import { utf8 } from "../../../core/base/bytes.ts";
import { isObject } from "../../../core/base/objects/json.ts";
import type { ExactJson, JsonObject } from "../../../core/base/types/json.ts";
import { indentJson, jsonInInsertionOrder } from "../../../core/formats/go/json-write.ts";
import type { KeyPositions } from "../../../core/formats/go/source-errors.ts";
import type { QueryParameters } from "../../../core/formats/go/url.ts";
import { parseHcl } from "../../../core/formats/hcl/hcl.ts";
import { withoutImpliedName } from "../../../core/state/connect/config-entries.ts";
import { decodeEntry } from "../../../core/state/connect/entry-decode.ts";
import { openApi, parseJsonBody } from "../api/api.ts";
import { allSharedFlags } from "../client-flags.ts";
import { CommandError, defineCommand, orFail, printError, printLine } from "../command.ts";
import type { CliContext } from "../context.ts";
import { fileArgument, parseTextArgument } from "../data-argument.ts";
import { type FlagValues, narrowingFlag, switchFlag, textFlag } from "../flags.ts";

const kind = textFlag("The kind of entry, such as service-defaults.");
const name = textFlag("The name of the entry.");
const casFlags = {
  cas: switchFlag("Act only if the entry's index still equals -modify-index."),
  "modify-index": {
    kind: "uint",
    initial: 0n,
    help: "The index that -cas compares. `consul config read` shows it as ModifyIndex. In a write, 0 means that the entry must not exist.",
  },
} as const;

const write = defineCommand({
  usage: "consul config write [options] FILE",
  description: "Creates or replaces a config entry. The file is in HCL or JSON; - stands for standard input.",
  examples: [
    { purpose: "Write an entry", line: "consul config write web-defaults.hcl" },
    { purpose: "Write it only if there is none", line: "consul config write -cas -modify-index=0 web-defaults.hcl" },
  ],
  flags: { ...casFlags, ...allSharedFlags },
  async run(call) {
    const { context, flags, args } = call;
    const [file = ""] = args;
    const { entry, path } = await readEntry(context, file);
    const api = await openApi(call);
    const written = api.put("/v1/config", conditionOf(flags, call.given), utf8(jsonInInsertionOrder(entry))).then(parseJsonBody);
    if (!(await orFail(`Error writing config entry ${path}`, written)))
      throw new CommandError(`Config entry not updated: ${path}`);
    printLine(context, `Config entry written: ${path}`);
    if (entry["MutualTLSMode"] === "permissive" || entry["AllowEnablingPermissiveMutualTLS"] === true)
      printError(context, "WARNING: with MutualTLSMode=permissive, Envoy accepts traffic without mutual TLS. Prefer strict.");
    return 0;
  },
});

const read = defineCommand({
  usage: "consul config read -kind KIND -name NAME [options]",
  description: "Shows a config entry as JSON, which `consul config write` accepts.",
  examples: [{ purpose: "Show the defaults of all proxies", line: "consul config read -kind proxy-defaults -name global" }],
  flags: { kind, name, ...allSharedFlags },
  async run(call) {
    const path = pathOf(call.flags);
    const api = await openApi(call);
    const entry = await orFail(`Error reading config entry ${path}`, api.getJson(`/v1/config/${path}`));
    printLine(call.context, indentJson(jsonInInsertionOrder(withoutBlanks(entry))));
    return 0;
  },
});

const list = defineCommand({
  usage: "consul config list -kind KIND [options]",
  description: "Lists the names of the config entries of one kind.",
  examples: [
    { purpose: "List the services that have defaults", line: "consul config list -kind service-defaults" },
    { purpose: "List those that speak HTTP", line: "consul config list -kind service-defaults -filter 'Protocol == http'" },
  ],
  flags: { kind, filter: narrowingFlag("An expression that the entries must match."), ...allSharedFlags },
  async run(call) {
    const { filter } = call.flags;
    const kind = required(call.flags, "kind");
    const api = await openApi(call);
    const listed = api.getJson(`/v1/config/${kind}`, filter === "" ? {} : { filter });
    const entries = await orFail(`Error listing config entries for kind "${kind}"`, listed);
    for (const entry of Array.isArray(entries) ? entries : []) printLine(call.context, String(entry["Name"] ?? kind));
    return 0;
  },
});

const remove = defineCommand({
  usage: "consul config delete (-kind KIND -name NAME | -filename FILE) [options]",
  description:
    "Deletes a config entry. It is not an error if it does not exist. An entry that others depend on cannot be deleted.",
  examples: [{ purpose: "Delete an entry", line: "consul config delete -kind service-defaults -name web" }],
  flags: {
    kind,
    name,
    filename: textFlag("A file with the entry, instead of -kind and -name."),
    ...casFlags,
    ...allSharedFlags,
  },
  async run(call) {
    const { context, flags } = call;
    if (flags.filename && (flags.kind || flags.name)) throw new CommandError("Cannot specify -filename with -kind or -name");
    if (flags.cas && flags["modify-index"] === 0n)
      throw new CommandError("Must specify a -modify-index greater than 0 with -cas");
    const path = flags.filename === "" ? pathOf(flags) : (await readEntry(context, flags.filename)).path;
    const api = await openApi(call);
    const deleted = api.delete(`/v1/config/${path}`, conditionOf(flags, call.given)).then(parseJsonBody);
    if (!(await orFail(`Error deleting config entry ${path}`, deleted)))
      throw new CommandError(`Config entry not deleted: ${path}`);
    printLine(context, `Config entry deleted: ${path}`);
    return 0;
  },
});

export const commands = { write, read, list, delete: remove };

/** `path` is "KIND/NAME". */
async function readEntry(context: CliContext, file: string): Promise<{ readonly entry: JsonObject; readonly path: string }> {
  const positions: KeyPositions = new WeakMap();
  const entry = await parseTextArgument(context, fileArgument(file), {
    failure: "Failed to decode config entry input",
    parse: (text) => decodeEntry(parseHcl(text, positions), "user", positions),
  });
  return { entry: withoutImpliedName(entry), path: `${entry.Kind}/${entry.Name}` };
}

/**
 * Consul's command leaves out the hash and the empty fields that its API shows, but for
 * `Listeners`.
 */
function withoutBlanks(entry: ExactJson): ExactJson {
  if (!isObject(entry)) return entry;
  return Object.fromEntries(
    Object.entries(entry).filter(([key, value]) => key === "Listeners" || (key !== "Hash" && (value ?? "") !== "")),
  );
}

function conditionOf({ cas, "modify-index": index }: FlagValues<typeof casFlags>, given: ReadonlySet<string>): QueryParameters {
  if (!cas && given.has("modify-index")) throw new CommandError("Cannot specify -modify-index without -cas");
  return cas ? { cas: String(index) } : {};
}

function pathOf(flags: Readonly<Record<"kind" | "name", string>>): string {
  return `${required(flags, "kind")}/${required(flags, "name")}`;
}

function required<Name extends string>(flags: Readonly<Record<NoInfer<Name>, string>>, name: Name): string {
  if (flags[name] === "") throw new CommandError(`Must specify the -${name} parameter`);
  return flags[name];
}
