/**
 * Refuses to delete a policy or role that is in use. Restoring its file would repair nothing,
 * because links are by ID, and it would get a new one. A binding rule without its policy or role
 * would deny logins.
 */

import { foldCase } from "../../../core/base/text/names.ts";
import { recordListOf, textOf } from "../api/fields.ts";
import { apiFor, type Datacenters } from "./datacenters.ts";
import { bindingRules, mayBind, roles } from "./kinds/acl.ts";
import { policies } from "./kinds/policies.ts";
import { throwIfAny } from "./report.ts";
import { apiIdsOf, type Change, idOf, type Kind, type Resource } from "./resource.ts";

const linksShownMax = 3;

export async function refuseBrokenLinks(datacenters: Datacenters, changes: readonly Change[]): Promise<void> {
  const deletions = changes.filter(({ action, kind }) => action === "delete" && (kind === policies || kind === roles));
  if (deletions.length === 0) return;

  const otherRoles = await readUnchanged(datacenters, roles, changes);
  const writtenRules = changes.flatMap(({ kind, after }) => (kind === bindingRules && after ? [after] : []));
  const rules = [...(await readUnchanged(datacenters, bindingRules, changes)), ...writtenRules];

  const problems: string[] = [];
  for (const deletion of deletions) {
    const { kind, name, before } = deletion;
    const needsIt = ({ needs }: Resource) => needs?.includes(idOf(kind, before?.renamedTo ?? name));
    const links = [
      ...otherRoles.filter(needsIt).map((role) => idOf(roles, role.name)),
      ...rules.filter(needsIt).map((rule) => idOf(bindingRules, rule.name)),
      ...(await linkedTokens(datacenters, deletion, rules)),
    ];
    if (links.length === 0) continue;

    const others = links.length > linksShownMax ? ` and ${links.length - linksShownMax} more` : "";
    const shown = links.slice(0, linksShownMax).join(", ") + others;
    problems.push(
      `Refusing to delete the ${idOf(kind, name)}, because it is used by: ${shown}. Remove those links, or restore its file. ` +
        `If you have renamed the file, run: consul acl ${kind.noun} update -id=${before?.apiId} -name=NEW_NAME`,
    );
  }
  throwIfAny(problems);
}

/** For roles and binding rules, which are listed in full, whatever the scope. */
async function readUnchanged(datacenters: Datacenters, kind: Kind, changes: readonly Change[]): Promise<readonly Resource[]> {
  const changed = new Set(changes.flatMap(apiIdsOf));
  const { resources } = await kind.read(apiFor(datacenters, kind), { names: new Set() });
  return resources.filter(({ apiId }) => !changed.has(apiId));
}

/** The token of a login is meant to lose what none of the remaining `rules` would give it again. */
async function linkedTokens(
  datacenters: Datacenters,
  { kind, name, before }: Change,
  rules: readonly Resource[],
): Promise<readonly string[]> {
  const bindingMethods = new Set(rules.filter((rule) => mayBind(rule, kind, name)).map(({ fields }) => fields["AuthMethod"]));
  const apis = [...new Set([datacenters.primary, datacenters.local])];
  const lists = await Promise.all(apis.map((api) => api.getJson("/v1/acl/tokens", { [kind.noun]: textOf(before?.apiId) })));
  const tokens = lists.flatMap((list) => recordListOf(list));
  const affected = tokens.filter(({ AuthMethod }) => !AuthMethod || bindingMethods.has(foldCase(textOf(AuthMethod))));
  return [...new Set(affected.map(({ AccessorID }) => `token ${AccessorID}`))];
}
