/** The pages by their name in the address. The module of a page exports `Page`. */
import type { ComponentType } from "preact";

interface PageEntry {
  readonly load: () => Promise<{ readonly Page: ComponentType }>;
  /** True if the page has a style sheet NAME/NAME.css. */
  readonly styled?: boolean;
  /** True if the page has no side bar, and draws its own `main`. */
  readonly bare?: boolean;
}

export const pages = new Map<string, PageEntry>([
  // The catalog
  ["overview", { load: () => import("../overview/overview.tsx"), styled: true }],
  ["services", { load: () => import("../services/services.tsx"), styled: true }],
  ["nodes", { load: () => import("../nodes/nodes.tsx") }],
  // Keys and the user
  ["kv", { load: () => import("../kv/kv.tsx"), styled: true }],
  ["locks", { load: () => import("../locks/locks.tsx") }],
  ["access", { load: () => import("../access/access.tsx"), styled: true }],
  ["settings", { load: () => import("../settings/settings.tsx"), styled: true }],
  ["sign-in", { load: () => import("../sign-in/sign-in.tsx"), styled: true, bare: true }],
  // The service mesh
  ["intentions", { load: () => import("../intentions/intentions.tsx"), styled: true }],
  ["config", { load: () => import("../config/config.tsx"), styled: true }],
  // The cluster
  ["cluster", { load: () => import("../cluster/cluster.tsx"), styled: true }],
  ["agent", { load: () => import("../agent/agent.tsx"), styled: true }],
  ["events", { load: () => import("../events/events.tsx"), styled: true }],
]);

/** The pages of the side bar, each with the key that follows "g". */
export const sections = [
  ["overview", "o"],
  ["services", "s"],
  ["nodes", "n"],
  ["kv", "k"],
  ["locks", "l"],
  ["intentions", "i"],
  ["config", "f"],
  ["access", "a"],
  ["cluster", "c"],
  ["agent", "m"],
  ["events", "e"],
] as const;
