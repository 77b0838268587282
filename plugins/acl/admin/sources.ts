/** Checks the links and identities of a token or a role. Throws `rejected` with Consul's texts. */

import { rejected } from "../../../core/base/errors/errors.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import { aclLinksMax } from "../../../core/scheduling/limits/work-limits.ts";
import { isIdentityName, validateTemplatedPolicy } from "../../../core/state/acl/names.ts";
import type { PolicyOrRoleLink, RuleSources } from "../../../core/state/catalog/model/acl-records.ts";
import { validateLookupId } from "../../../core/state/catalog/model/uuid.ts";
import { type AclRecordDependencies, findByName, findRecord } from "../records.ts";

export const allowedCharactersMessage = "Only alphanumeric characters, '-' and '_' are allowed";

interface Holder {
  readonly noun: "token" | "role";
  readonly isLocal: boolean;
  /** What the holder has already. It may keep that, even beyond the limit. */
  readonly before?: RuleSources | undefined;
}

/** Returns the sources with complete links, and without duplicates. */
export function normalizeRuleSources(
  options: AclRecordDependencies,
  sources: RuleSources,
  { noun, isLocal, before }: Holder,
): RuleSources {
  const policies = resolveLinks(options, "policies", sources.policies, before?.policies);
  for (const { service, datacenters } of bounded("service identities", sources.serviceIdentities, before?.serviceIdentities)) {
    if (service === "") throw rejected(`Service identity is missing the service name field on this ${noun}`);
    const subject = `Service identity ${goQuote(service)}`;
    if (isLocal && datacenters.length > 0) throw rejected(`${subject} cannot specify a list of datacenters on a local token`);
    if (!isIdentityName(service)) throw rejected(`${subject} has an invalid name. ${allowedCharactersMessage}`);
  }
  for (const { node, datacenter } of bounded("node identities", sources.nodeIdentities, before?.nodeIdentities)) {
    if (node === "") throw rejected(`Node identity is missing the node name field on this ${noun}`);
    if (datacenter === "") throw rejected(`Node identity is missing the datacenter field on this ${noun}`);
    // Servers issue some identities whose names Consul refuses.
    if (!isIdentityName(node) && !before?.nodeIdentities.some((known) => known.node === node))
      throw rejected(`Node identity has an invalid name. ${allowedCharactersMessage}`);
  }
  for (const templated of bounded("templated policies", sources.templatedPolicies, before?.templatedPolicies)) {
    const error = validateTemplatedPolicy(templated);
    if (error !== undefined) throw rejected(error);
  }
  return {
    policies,
    serviceIdentities: merged(sources.serviceIdentities),
    nodeIdentities: distinct(sources.nodeIdentities),
    templatedPolicies: distinct(sources.templatedPolicies),
  };
}

/** A link with an ID names that record, whatever its name says. */
export function resolveLinks(
  options: AclRecordDependencies,
  table: "policies" | "roles",
  links: readonly PolicyOrRoleLink[],
  before?: readonly PolicyOrRoleLink[],
): readonly PolicyOrRoleLink[] {
  const noun = table === "roles" ? "role" : "policy";
  const complete = ({ id, name }: PolicyOrRoleLink): PolicyOrRoleLink => {
    const error = id === "" ? undefined : validateLookupId(id);
    if (error !== undefined)
      throw rejected(`Error looking up ${noun} for id ${goQuote(id)}: failed acl ${noun} lookup: index error: ${error}`);
    const found = id === "" ? findByName(options, table, name) : findRecord(options, table, id);
    if (found === undefined) throw rejected(`No such ACL ${noun} with ${id === "" ? "name" : "ID"} ${goQuote(id || name)}`);
    return { id: found.id, name: found.name };
  };
  return distinct(bounded(table, links, before).map(complete));
}

function bounded<Item>(what: string, items: readonly Item[], before: readonly Item[] = []): readonly Item[] {
  if (items.length <= Math.max(aclLinksMax, before.length)) return items;
  throw rejected(`Cannot attach ${items.length} ${what}: the limit is ${aclLinksMax}. Combine their rules in a policy`);
}

function distinct<Item>(items: readonly Item[]): readonly Item[] {
  return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
}

/**
 * One identity for each service, sorted. If one of them applies in all datacenters, so does the
 * result.
 */
function merged(identities: RuleSources["serviceIdentities"]): RuleSources["serviceIdentities"] {
  const byService = Map.groupBy(identities, ({ service }) => service);
  return [...byService.keys()].sort().map((service) => {
    const lists = (byService.get(service) ?? []).map(({ datacenters }) => datacenters);
    return { service, datacenters: lists.some((list) => list.length === 0) ? [] : [...new Set(lists.flat())].sort() };
  });
}
