/** Prints ACL records in Consul's layouts, because scripts cut them apart with grep and awk. */

import { fromBase64 } from "../../../core/base/bytes.ts";
import type { ExactJson } from "../../../core/base/types/json.ts";
import { indentJson, jsonInInsertionOrder } from "../../../core/formats/go/json-write.ts";
import { type Fields, fieldsOf, recordListOf, textOf } from "../api/fields.ts";
import { type Call, CommandError, printLine } from "../command.ts";
import { switchFlag } from "../flags.ts";

export const printFlags = {
  format: { kind: "string", initial: "pretty", placeholder: "pretty|json", help: "The output format." },
  meta: switchFlag("Also show details such as the hash and the Raft indexes."),
} as const;

type Print = <Value extends ExactJson>(value: Value, show: (value: Value, withMeta: boolean) => readonly string[]) => 0;

/**
 * Throws for an unknown format. Call it before a write, so that no secret is made and then lost.
 * The function that it returns gives the exit code.
 */
export function createPrinter({ context, flags: { format, meta } }: Call<typeof printFlags>): Print {
  if (format !== "pretty" && format !== "json") throw new CommandError(`Unknown format: ${format}`);
  return (value, show) => {
    // A terminal would obey the control characters in an untrusted description.
    const output =
      format === "json" ? indentJson(jsonInInsertionOrder(value)) : show(value, meta).join("\n").replace(controls, "\ufffd");
    if (output !== "") printLine(context, output);
    return 0;
  };
}

const controls = /(?![\n\t]|\r\n)\p{Cc}/gu;

/** Lines of "Label:   value", with the values from column `width` on. Undefined gives no line. */
export function labelledLines(width: number, values: Readonly<Record<string, ExactJson | undefined>>): readonly string[] {
  return Object.entries(values).flatMap(([label, value]) =>
    value === undefined ? [] : `${label}:`.padEnd(width) + textOf(value),
  );
}

/** The named fields in this order, with "" for missing ones. */
export function pickFields(record: Fields, ...names: readonly string[]): Fields {
  return Object.fromEntries(names.map((name) => [name, record[name] ?? ""]));
}

/** A heading with indented lines, or nothing if there are none. */
export function indentedBlock(heading: ExactJson | undefined, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [`${textOf(heading)}:`, ...lines.map((line) => `   ${line}`)];
}

/** The values that -meta adds. */
export function hashAndIndexFields({ Hash, CreateIndex = 0, ModifyIndex = 0 }: Fields, withMeta: boolean): Fields {
  if (!withMeta) return {};
  const hash = typeof Hash === "string" && fromBase64(Hash);
  return {
    ...(hash && "bytes" in hash && { Hash: hash.bytes.toHex() }),
    "Create Index": CreateIndex,
    "Modify Index": ModifyIndex,
  };
}

/** The policies, roles, identities and templated policies of a token or a role. */
export function grantLines({ Policies, Roles, ServiceIdentities, NodeIdentities, TemplatedPolicies }: Fields): readonly string[] {
  const link = ({ ID, Name }: Fields) => `${ID} - ${Name}`;
  const service = ({ ServiceName, Datacenters }: Fields) => `${ServiceName} (Datacenters: ${textOf(Datacenters) || "all"})`;
  const node = ({ NodeName, Datacenter }: Fields) => `${NodeName} (Datacenter: ${Datacenter})`;
  const templated = ({ TemplateName, TemplateVariables, Datacenters }: Fields) => [
    textOf(TemplateName),
    ...Object.values(fieldsOf(TemplateVariables)).flatMap((name) => (name ? `   Name: ${name}` : [])),
    `   Datacenters: ${textOf(Datacenters) || "all"}`,
  ];
  return [
    ...indentedBlock("Policies", recordListOf(Policies).map(link)),
    ...indentedBlock("Roles", recordListOf(Roles).map(link)),
    ...indentedBlock("Service Identities", recordListOf(ServiceIdentities).map(service)),
    ...indentedBlock("Node Identities", recordListOf(NodeIdentities).map(node)),
    ...indentedBlock("Templated Policies", recordListOf(TemplatedPolicies).flatMap(templated)),
  ];
}
