/** Compares a directory with the cluster, and checks all changes. It writes nothing. */

import type { Permission } from "../../../core/state/acl/authorizer.ts";
import type { Api } from "../api/api.ts";
import type { CliContext } from "../context.ts";
import { type Directory, validateResources } from "./directory.ts";
import { keys } from "./kinds/keys.ts";
import { kinds } from "./kinds/kinds.ts";
import { refuseBrokenLinks } from "./links.ts";
import { refuseLockout } from "./lockout.ts";
import { matchResources } from "./matching.ts";
import { orderMeshChanges } from "./mesh-order.ts";
import { readOtherOwners, readOwned, recordKey } from "./ownership.ts";
import { requirePermissions } from "./permissions.ts";
import { type KeptResource, throwIfAny } from "./report.ts";
import { bothNamesOf, type Change, idOf, isSameResource, namesOf, type Owned, type StoredResource } from "./resource.ts";

export interface Plan {
  /** In the order in which they are carried out. */
  readonly changes: readonly Change[];
  /** What to put into the ownership record before the changes. */
  readonly claims: Owned;
  /** The IDs to remove from it afterwards. */
  readonly releases: ReadonlySet<string>;
  /** The resources that have lost their file, but are not deleted. */
  readonly kept: readonly KeptResource[];
}

interface PlanOptions {
  readonly crypto: CliContext["crypto"];
  readonly prunes: boolean;
  /** A dry run needs only permissions to read. */
  readonly isDryRun: boolean;
}

type Stored = ReadonlyMap<string, StoredResource>;

interface Cluster {
  /** The directory's ownership record. */
  readonly owned: Owned;
  readonly stored: Stored;
}

/** A plan that is not yet checked, and what it was made from. */
interface Draft {
  readonly directory: Directory;
  readonly cluster: Cluster;
  readonly plan: Plan;
}

export async function makePlan(api: Api, directory: Directory, options: PlanOptions): Promise<Plan> {
  const cluster = await readCluster(api, directory).catch((error: unknown) => {
    // The files are checked even if no cluster answers.
    validateResources(directory.resources.values());
    throw error;
  });

  const plan = await compare(api, { directory, cluster }, options);
  await checkPermissions(api, { directory, cluster, plan }, options);
  await checkChanges(api, { directory, cluster, plan }, options);

  const changes = await orderMeshChanges(api, inDependencyOrder(plan.changes));
  const listNeeded = () => permissionsFor([...directory.resources.keys(), ...plan.releases, recordIdOf(directory)], "write");
  await refuseLockout({ api, crypto: options.crypto }, changes, listNeeded);
  return { ...plan, changes };
}

async function compare(api: Api, { directory, cluster }: Omit<Draft, "plan">, { prunes }: PlanOptions): Promise<Plan> {
  const { resources } = directory;
  const { stored } = cluster;
  const owned = new Set(cluster.owned.keys());
  const writes = writesFor(directory, stored);
  validateResources(writes.flatMap(({ after }) => after ?? []));

  const orphans = orphansOf(directory, owned, stored);
  const claims = claimsFor(directory, cluster);
  const undefinedIds = owned.difference(resources);
  if (!prunes) return { changes: writes, claims, releases: undefinedIds.difference(idsOf(orphans)), kept: orphans };

  const { deletions, kept } = await planPruning(api, directory, { owned, orphans });
  return { changes: [...writes, ...deletions], claims, releases: undefinedIds, kept };
}

function claimsFor({ resources }: Directory, { owned, stored }: Cluster): Owned {
  const claims = new Map<string, string>();
  for (const [id, { kind }] of resources) {
    const apiId = kind.isRenamable ? (stored.get(id)?.apiId ?? "") : "";
    if (owned.get(id) !== apiId) claims.set(id, apiId);
  }
  return claims;
}

async function checkPermissions(api: Api, { directory, cluster, plan }: Draft, { isDryRun }: PlanOptions): Promise<void> {
  const recordId = recordIdOf(directory);
  const changes = isDryRun ? [] : plan.changes;
  const written = new Set<string>();
  for (const change of changes) for (const name of bothNamesOf(change)) written.add(idOf(change.kind, name));

  const getsApiIds = changes.some(({ action, kind }) => action === "create" && kind.isRenamable);
  const editsRecord = getsApiIds || plan.claims.size + plan.releases.size > 0;
  if (!isDryRun && editsRecord) written.add(recordId);

  // ACLs hide resources silently, so one is missing only if the token could have seen it.
  const unseen = new Set([...cluster.owned.keys(), ...directory.resources.keys(), recordId]).difference(cluster.stored);
  await requirePermissions(api, [...permissionsFor(unseen.difference(written), "read"), ...permissionsFor(written, "write")]);
}

async function checkChanges(api: Api, { directory, cluster, plan }: Draft, { isDryRun }: PlanOptions): Promise<void> {
  const { changes } = plan;
  throwIfAny([...missingDependencies(directory, cluster.stored, changes), ...lockedResources(changes)]);
  await refuseBrokenLinks(api, changes);

  for (const [kind, own] of Map.groupBy(changes, ({ kind }) => kind))
    await kind.check?.(api, own, { allChanges: changes, isDryRun });
}

function recordIdOf({ owner }: Directory): string {
  return idOf(keys, recordKey(owner));
}

function idsOf(changes: readonly Change[]): Set<string> {
  return new Set(changes.map(({ kind, name }) => idOf(kind, name)));
}

async function readCluster(api: Api, { owner, resources }: Directory): Promise<Cluster> {
  const owned = await readOwned(api, owner);
  const needed = [...resources.values()].flatMap(({ needs = [] }) => needs);

  const stored = new Map<string, StoredResource>();
  for (const kind of kinds) {
    const defined = namesOf(kind, resources.keys());
    const ownedNames = namesOf(kind, owned.keys());
    const names = defined.union(ownedNames).union(namesOf(kind, needed));
    if (names.size === 0) continue;

    const apiIds = new Map(ownedNames.values().map((name) => [name, owned.get(idOf(kind, name)) as string]));
    const listing = await kind.read(api, { names, apiIds: new Set(apiIds.values()) });
    const matches = matchResources(kind, listing.resources, { defined, owned: apiIds });
    for (const [name, resource] of matches) stored.set(idOf(kind, name), resource);
  }
  return { owned, stored };
}

function writesFor({ resources }: Directory, stored: Stored): readonly Change[] {
  const writes: Change[] = [];
  for (const [id, after] of resources) {
    const { kind, name } = after;
    const before = stored.get(id);
    if (before === undefined) writes.push({ action: "create", kind, name, after });
    else if (!isSameResource(before, after)) writes.push({ action: "update", kind, name, before, after });
  }
  return writes;
}

/** The deletions of all that the directory owns and the cluster has, but that no file defines. */
function orphansOf({ resources }: Directory, owned: ReadonlySet<string>, stored: Stored): readonly Change[] {
  const ids = owned.difference(resources).intersection(stored);
  const intentionKinds = new Map(resources.values().map(({ destination, kind }) => [destination, kind]));

  return kinds.flatMap((kind) =>
    [...namesOf(kind, ids)].flatMap((name): readonly Change[] => {
      const before = stored.get(idOf(kind, name)) as StoredResource;
      // After intentions have moved to the other form, deleting the old form would delete them.
      const hasMoved = before.destination !== undefined && (intentionKinds.get(before.destination) ?? kind) !== kind;
      return hasMoved ? [] : [{ action: "delete", kind, name, before }];
    }),
  );
}

async function planPruning(
  api: Api,
  { owner, resources }: Directory,
  { owned, orphans }: { readonly owned: ReadonlySet<string>; readonly orphans: readonly Change[] },
): Promise<{ readonly deletions: readonly Change[]; readonly kept: readonly KeptResource[] }> {
  if (orphans.length === 0) return { deletions: [], kept: [] };
  if (owned.isDisjointFrom(resources))
    throw new Error(
      `The directory defines none of the ${owned.size} resources that "${owner}" owns, so it may be empty or the wrong one. ` +
        "To replace them all, first apply the new files without -prune",
    );

  const owners = await readOtherOwners(api, owner);
  const otherOwnerOf = (orphan: Change) =>
    bothNamesOf(orphan)
      .map((name) => owners.get(idOf(orphan.kind, name)))
      .find(Boolean);
  const all = orphans.map((orphan) => ({ ...orphan, otherOwner: otherOwnerOf(orphan) }));
  const { deletions = [], kept = [] } = Object.groupBy(all, ({ otherOwner }) => (otherOwner ? "kept" : "deletions"));
  return { deletions, kept };
}

function permissionsFor(ids: Iterable<string>, action: "read" | "write"): readonly Permission[] {
  const all = [...ids];
  return kinds.flatMap((kind) => [...namesOf(kind, all)].flatMap((name) => kind.permission(name, action) ?? []));
}

function* missingDependencies({ resources }: Directory, stored: Stored, changes: readonly Change[]): Iterable<string> {
  const deleted = idsOf(changes.filter(({ action }) => action === "delete"));
  const changed = idsOf(changes.filter(({ after }) => after?.needs));
  for (const [ownId, { file, needs = [] }] of resources) {
    for (const id of needs) {
      // A cluster may have a binding rule for a missing role already, and its dump must apply.
      const isMissing = changed.has(ownId) && !resources.has(id) && !stored.has(id);
      if (deleted.has(id)) yield `${file}: it needs the ${id}, which -prune would delete`;
      else if (isMissing) yield `${file}: neither the directory nor the cluster has the ${id}`;
    }
  }
}

function lockedResources(changes: readonly Change[]): readonly string[] {
  const locked = changes.filter(({ before }) => before?.isLocked);
  return locked.map(({ action, kind, name }) => `Cannot ${action} the ${idOf(kind, name)} while a session holds its lock`);
}

/** Deletions come last, so that a failed write leaves in place what it was to replace. */
function inDependencyOrder(changes: readonly Change[]): readonly Change[] {
  const rankOf = ({ action, kind }: Change): number =>
    action === "delete" ? 2 * kinds.length - kinds.indexOf(kind) : kinds.indexOf(kind);
  return changes.toSorted((left, right) => rankOf(left) - rankOf(right));
}
