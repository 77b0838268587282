/** policies/NAME.hcl has a policy's rules, and the optional NAME.meta.json its other fields. */

import { type Bytes, emptyBytes, text, utf8 } from "../../../../core/base/bytes.ts";
import { closestMatch } from "../../../../core/base/text/closest-match.ts";
import { foldCase } from "../../../../core/base/text/names.ts";
import type { JsonObject } from "../../../../core/base/types/json.ts";
import { formatParseError } from "../../../../core/formats/go/source-errors.ts";
import { goQuote } from "../../../../core/formats/go/text.ts";
import { list, text as string, struct } from "../../../../core/formats/schema/schema.ts";
import { finish } from "../../../../core/scheduling/limits/steps.ts";
import { checkNewRules, findIgnoredWord } from "../../../../core/state/acl/rules.ts";
import { policyDescriptor } from "../../acl/kinds.ts";
import { PathAllocator } from "../file-names.ts";
import { formatFields } from "../report.ts";
import type { FileTree, Kind, Resource, StoredResource } from "../resource.ts";
import { aclWrites, listAclRecords, readAclRecord, validateName } from "./acl-records.ts";
import { asSet, decodeDefinition, decodeRecord, readDefinitionFile, withUnixLineBreaks } from "./definitions.ts";

const directory = "policies";
const metaSuffix = ".meta.json";
const metaShape = struct({ Name: string, Description: string, Datacenters: list(string) });

const builtInIds = new Set(policyDescriptor.builtIn?.values());

export const policies: Kind = {
  ...aclWrites(policyDescriptor, ({ fields, body = emptyBytes }) => ({ ...fields, Rules: text(body) })),
  paths: [directory],
  isGlobal: true,

  parse(path, files) {
    const file = readDefinitionFile(path, files);
    if (file === undefined) return [];

    if (path.endsWith(metaSuffix)) {
      const base = path.slice(0, -metaSuffix.length);
      if (!files.has(`${base}.hcl`) && !files.has(`${base}.json`)) throw new Error(`its rules are missing. Create ${base}.hcl`);
      decodeDefinition(metaShape, file.text);
      return [];
    }

    const metaPath = `${directory}/${file.stem}${metaSuffix}`;
    const meta = files.has(metaPath) ? readMeta(metaPath, files) : {};
    return [policyOf({ Name: file.stem, ...meta }, file.text)];
  },

  validate({ name, body = emptyBytes }) {
    validateName("Policy", name);
    if (name.startsWith("builtin/") || policyDescriptor.builtIn?.has(name))
      throw new Error("a built-in policy cannot be changed");

    const ignored = finish(findIgnoredWord(text(body)));
    if (ignored !== undefined) {
      const similar = closestMatch(ignored.word, ignored.expected);
      const advice = similar ? `Did you mean ${goQuote(similar)}?` : `Expected one of: ${ignored.expected.join(", ")}`;
      throw new Error(formatParseError(ignored.position, `unknown word ${goQuote(ignored.word)}. ${advice}`));
    }
    finish(checkNewRules(text(body)));
  },

  async read(api, scope) {
    const resources: StoredResource[] = [];
    for (const listed of await listAclRecords(api, policyDescriptor)) {
      const apiId = String(listed["ID"]);
      const name = foldCase(String(listed["Name"]));
      const isWanted = scope ? scope.names.has(name) || scope.apiIds?.has(apiId) : !builtInIds.has(apiId);
      if (!isWanted) continue;

      const record = await readAclRecord(api, policyDescriptor, listed);
      resources.push({ ...policyOf(decodeRecord(metaShape, record), String(record["Rules"] ?? "")), apiId });
    }
    return { resources, isFiltered: false };
  },

  toFiles(resources) {
    const files = new Map<string, Bytes>();
    const paths = new PathAllocator();
    for (const { fields, body = emptyBytes } of resources) {
      const { Name, ...others } = fields;
      const path = paths.takeSimilar(directory, String(Name), ".hcl");
      const meta = path === `${directory}/${Name}.hcl` ? others : fields;
      files.set(path, body);
      if (Object.keys(meta).length > 0) files.set(path.replace(/\.hcl$/, metaSuffix), formatFields(meta));
    }
    return files;
  },
};

/** A problem in this file is reported when it is parsed itself. */
function readMeta(path: string, files: FileTree): JsonObject {
  try {
    return decodeDefinition(metaShape, readDefinitionFile(path, files)?.text ?? "");
  } catch {
    return {};
  }
}

function policyOf({ Datacenters, ...others }: JsonObject, rules: string): Resource {
  const fields = { ...others, ...(Array.isArray(Datacenters) && { Datacenters: asSet(Datacenters) }) };
  return { name: foldCase(String(others["Name"])), fields, body: utf8(withUnixLineBreaks(rules)) };
}
