/**
 * Answers whether another user can replace a path. Plugins, Node's compile cache and root's file
 * operations (safe-path.ts) depend on the answer. File modes say nothing about this on Windows.
 */
import type { Stats } from "node:fs";
import { lazyBuiltin } from "./builtin.ts";

const fs = lazyBuiltin<typeof import("node:fs")>("node:fs");
const paths = lazyBuiltin<typeof import("node:path")>("node:path");

const groupWrites = 0o020;
const everybodyWrites = 0o002;
const stickyBit = 0o1000;
/** The maximum number of symbolic links in one path, as in Linux. */
export const linksMax = 40;

/** Who does not count as another user. Root never does. */
export interface Trust {
  readonly uid: number | undefined;
  /** Whether the members of a group may write, too. By default, those of no group may. */
  includesGroup?(gid: number): boolean;
}

/** Whether another user can replace this entry of the directory, or create it if it is missing. */
export function isReplaceable(directory: Stats, entry: Stats | undefined, trust: Trust): boolean {
  if (!hasTrustedOwner(directory, trust)) return true;
  if (!othersMayWrite(directory, trust)) return false;
  return !isSticky(directory) || entry === undefined || !hasTrustedOwner(entry, trust);
}

/**
 * Returns the absolute `path` without links, and what it leads to. Throws if another user can
 * change that, or replace any directory or link on the way.
 */
export function resolveTrusted(path: string, trust: Trust): { readonly path: string; readonly stats: Stats } {
  const { isAbsolute, join } = paths();
  // Links are followed one by one, because one in the middle of a chain may be another user's.
  const names = (isAbsolute(path) ? path : `${process.cwd()}/${path}`).split("/");
  let resolved = { path: "/", stats: fs().lstatSync("/") };
  let links = 0;

  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    const next = join(resolved.path, name);
    const stats = fs().lstatSync(next);
    requireTrusted(next, stats, trust);
    if (!stats.isSymbolicLink()) {
      resolved = { path: next, stats };
      continue;
    }

    if (++links > linksMax) throw new Error(`refused, because ${path} leads through more than ${linksMax} links`);
    const target = fs().readlinkSync(next);
    if (isAbsolute(target)) resolved = { ...resolved, path: "/" };
    names.unshift(...target.split("/"));
  }

  return resolved;
}

/** In a directory with the sticky bit, such as /tmp, only an entry's owner can replace it. */
export function isSticky(stats: Stats): boolean {
  return stats.isDirectory() && (stats.mode & stickyBit) !== 0;
}

function requireTrusted(path: string, stats: Stats, trust: Trust): void {
  if (!hasTrustedOwner(stats, trust))
    throw new Error(`refused, because ${path} belongs to another user (${stats.uid}). Run as that user, or: chown root ${path}`);

  // The mode of a link has no effect.
  if (!stats.isSymbolicLink() && !isSticky(stats) && othersMayWrite(stats, trust))
    throw new Error(`refused, because others may write to ${path}. Run: chmod go-w ${path}`);
}

function hasTrustedOwner({ uid }: Stats, trust: Trust): boolean {
  return uid === 0 || uid === trust.uid;
}

function othersMayWrite({ mode, gid }: Stats, trust: Trust): boolean {
  if ((mode & everybodyWrites) !== 0) return true;
  return (mode & groupWrites) !== 0 && !trust.includesGroup?.(gid);
}
