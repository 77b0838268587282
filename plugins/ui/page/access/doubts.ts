/** Finds what an agent would accept in a policy, although it has no effect. */

import { closestMatch } from "../../../../core/base/text/closest-match.ts";
import { finish } from "../../../../core/scheduling/limits/steps.ts";
import { requestJson } from "../base/api.ts";
import { defineMessages, displayName } from "../base/messages.ts";
import type { AclRecord } from "./records.ts";

const t = defineMessages(
  {
    ignored: (line: number, word: string) => `Line ${line}: the word “${word}” is unknown there, so it grants nothing.`,
    meant: (word: string) => ` Did you mean “${word}”?`,
    unknown: (names: string) =>
      `No known datacenter is named ${names}. A policy has an effect only in the datacenters that it names. Leave the field empty for all of them.`,
  },
  {
    ignored: (line, word) => `第 ${line} 行：此处的“${word}”无法识别，不会授予任何权限。`,
    meant: (word) => `您是否要写“${word}”？`,
    unknown: (names) => `没有名为 ${names} 的已知数据中心。策略仅在其列出的数据中心生效。留空则在所有数据中心生效。`,
  },
);

/** Returns a sentence for each doubt about the changed fields. */
export async function doubtsAbout({ Rules, Datacenters }: AclRecord): Promise<readonly string[]> {
  const doubts = await Promise.all([Rules && doubtAboutRules(Rules), doubtAboutDatacenters(Datacenters?.filter(Boolean) ?? [])]);
  return doubts.flatMap((doubt) => doubt || []);
}

async function doubtAboutRules(rules: string): Promise<string | undefined> {
  const { findIgnoredWord } = await import("../../../../core/state/acl/rules.ts");
  try {
    const ignored = finish(findIgnoredWord(rules));
    if (ignored === undefined) return undefined;
    const similar = closestMatch(ignored.word, ignored.expected);
    return t.ignored(ignored.position.line, displayName(ignored.word)) + (similar ? t.meant(similar) : "");
  } catch {
    // The agent refuses rules that cannot be parsed, and says why.
    return undefined;
  }
}

async function doubtAboutDatacenters(names: readonly string[]): Promise<string | undefined> {
  if (names.length === 0) return undefined;
  const known = await requestJson<string[]>("GET", "catalog/datacenters");
  const unknown = names.filter((name) => !known.includes(name));
  return unknown.length > 0 ? t.unknown(unknown.map((name) => `“${displayName(name)}”`).join(", ")) : undefined;
}
