/** Compares a directory with the cluster, and checks all changes. It writes nothing. */

import type { Permission } from "../../../core/state/acl/authorizer.ts";
import type { Api } from "../api/api.ts";
import type { CliContext } from "../context.ts";
import { type Directory, validateResources } from "./directory.ts";
import { keys } from "./kinds/keys.ts";
import { kinds } from "./kinds/kinds.ts";
import { refuseLockout } from "./lockout.ts";
import { orderMeshChanges } from "./mesh-order.ts";
import { readOtherOwners, readOwned, recordKey } from "./ownership.ts";
import { requirePermissions } from "./permissions.ts";
import { type KeptResource, throwIfAny } from "./report.ts";
import { type Change, idOf, isSameResource, namesOf, type StoredResource } from "./resource.ts";

export interface Plan {
  /** In the order in which they are carried out. */
  readonly changes: readonly Change[];
  /** The IDs to add to the ownership record before the changes. */
  readonly claims: readonly string[];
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
  /** The IDs in the directory's ownership record. */
  readonly owned: ReadonlySet<string>;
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
  const needed = permissionsFor([...directory.resources.keys(), ...plan.releases, recordIdOf(directory)], "write");
  await refuseLockout({ api, crypto: options.crypto }, changes, needed);
  return { ...plan, changes };
}

async function compare(api: Api, { directory, cluster }: Omit<Draft, "plan">, { prunes }: PlanOptions): Promise<Plan> {
  const { resources } = directory;
  const { owned, stored } = cluster;
  const writes = writesFor(directory, stored);
  validateResources(writes.flatMap(({ after }) => after ?? []));

  const orphans = orphansOf(directory, owned, stored);
  const claims = [...resources.keys()].filter((id) => !owned.has(id));
  const undefinedIds = owned.difference(resources);
  if (!prunes) return { changes: writes, claims, releases: undefinedIds.difference(idsOf(orphans)), kept: orphans };

  const { deletions, kept } = await planPruning(api, directory, { owned, orphans });
  return { changes: [...writes, ...deletions], claims, releases: undefinedIds, kept };
}

async function checkPermissions(api: Api, { directory, cluster, plan }: Draft, { isDryRun }: PlanOptions): Promise<void> {
  const recordId = recordIdOf(directory);
  const written = idsOf(isDryRun ? [] : plan.changes);
  if (!isDryRun && plan.claims.length + plan.releases.size > 0) written.add(recordId);

  // ACLs hide resources silently, so one is missing only if the token could have seen it.
  const unseen = cluster.owned.union(directory.resources).add(recordId).difference(cluster.stored);
  await requirePermissions(api, [...permissionsFor(unseen.difference(written), "read"), ...permissionsFor(written, "write")]);
}

async function checkChanges(api: Api, { directory, cluster, plan }: Draft, { isDryRun }: PlanOptions): Promise<void> {
  const { changes } = plan;
  throwIfAny([...missingDependencies(directory, cluster.stored, changes), ...lockedResources(changes)]);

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
    const scope = { defined: namesOf(kind, resources.keys()), owned: namesOf(kind, owned) };
    const all = scope.defined.union(scope.owned).union(namesOf(kind, needed));
    if (all.size === 0) continue;

    const listing = await kind.read(api, { ...scope, all });
    for (const resource of listing.resources) stored.set(idOf(kind, resource.name), resource);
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
  const all = orphans.map((orphan) => ({ ...orphan, otherOwner: owners.get(idOf(orphan.kind, orphan.name)) }));
  const { deletions = [], kept = [] } = Object.groupBy(all, ({ otherOwner }) => (otherOwner ? "kept" : "deletions"));
  return { deletions, kept };
}

function permissionsFor(ids: Iterable<string>, action: "read" | "write"): readonly Permission[] {
  const all = [...ids];
  return kinds.flatMap((kind) => [...namesOf(kind, all)].flatMap((name) => kind.permission(name, action) ?? []));
}

function* missingDependencies({ resources }: Directory, stored: Stored, changes: readonly Change[]): Iterable<string> {
  const deleted = idsOf(changes.filter(({ action }) => action === "delete"));
  for (const { file, needs = [] } of resources.values()) {
    for (const id of needs) {
      if (deleted.has(id)) yield `${file}: it needs the ${id}, which -prune would delete`;
      else if (!resources.has(id) && !stored.has(id)) yield `${file}: neither the directory nor the cluster has the ${id}`;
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
