import { datacenter } from "../../base/router.ts";
import { draftOf, isUnsaved, setDraft } from "../drafts.ts";
import { casOperation } from "../store/operations.ts";
import { textOf, textToBase64 } from "../store/pairs.ts";
import { readEntries, transact } from "../store/store.ts";
import { t } from "./messages.ts";

let lastSave: Promise<unknown> = Promise.resolve();

/**
 * Saves the draft of a key. On a conflict, it sets the draft's `theirs` instead. Saves run one at a
 * time, or they would conflict with each other.
 */
export function save(key: string): Promise<void> {
  const within = datacenter.value;
  const saved = lastSave.then(() => (datacenter.value === within ? saveNow(key) : undefined));
  lastSave = saved.catch(() => {});
  return saved;
}

async function saveNow(key: string): Promise<void> {
  const sent = draftOf(key);
  if (sent === undefined || !isUnsaved(sent)) return;
  const { base } = sent;
  const within = datacenter.value;
  const after = { Key: key, Value: textToBase64(sent.text), Flags: base?.Flags ?? "0" };
  const isWritten = (await transact([casOperation({ before: base, after })])) === undefined;
  const [stored] = await readEntries(key);
  // The user may have typed on, closed the editor or left the datacenter meanwhile.
  const text = draftOf(key)?.text;
  if (text === undefined || datacenter.value !== within) return;
  const storedText = stored && textOf(stored);
  if (storedText === sent.text) return setDraft(key, { base: stored, text });
  // Somebody has written right after us. The outdated index makes the next save conflict, which
  // starts a merge.
  if (isWritten) return setDraft(key, { base: { ...after, ModifyIndex: base?.ModifyIndex ?? 0 }, text });
  if (stored && storedText !== undefined) return setDraft(key, { base, text, theirs: stored });
  setDraft(key, { base: stored, text });
  throw new Error(stored ? t.becameBinary : t.becameDeleted);
}
