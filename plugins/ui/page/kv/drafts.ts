/** Edits in progress. They survive navigation, but not closing the tab or signing out. */
import { signal } from "@preact/signals";
import { datacenter } from "../base/router.ts";
import { onSignOut } from "../base/settings.ts";
import { type Entry, textOf } from "./store/pairs.ts";
import { progress } from "./store/store.ts";

export interface Draft {
  /** The version from which the edit began. Undefined for a new key. */
  readonly base: Entry | undefined;
  readonly text: string;
  /** The version that somebody else has saved meanwhile. */
  readonly theirs?: Entry;
}

const drafts = signal<ReadonlyMap<string, Draft>>(new Map());
onSignOut(() => {
  drafts.value = new Map();
});

export const draftOf = (key: string): Draft | undefined => drafts.value.get(`${datacenter.value} ${key}`);

/** Undefined ends the edit. */
export function setDraft(key: string, draft: Draft | undefined): void {
  const changed = new Map(drafts.value);
  if (draft === undefined) changed.delete(`${datacenter.value} ${key}`);
  else changed.set(`${datacenter.value} ${key}`, draft);
  drafts.value = changed;
}

export const isUnsaved = (draft: Draft | undefined): boolean =>
  draft !== undefined && draft.text !== (draft.base && textOf(draft.base));

addEventListener("beforeunload", (event) => {
  if ([...drafts.value.values()].some(isUnsaved) || progress.value !== undefined) event.preventDefault();
});
