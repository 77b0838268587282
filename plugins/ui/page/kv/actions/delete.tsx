import { displayName } from "../../base/messages.ts";
import { datacenter, navigate } from "../../base/router.ts";
import { Button, closeDialog, confirm, notify } from "../../parts/parts.ts";
import { currentPath, keyHref } from "../address.ts";
import { casOperation, deleteOperation, neededWrites } from "../store/operations.ts";
import { type Entry, isFolder, nameOf, parentOf } from "../store/pairs.ts";
import { readEntries } from "../store/store.ts";
import { Progress, runOperations } from "./carry-out.tsx";
import { exportKeys } from "./export.ts";
import { t } from "./messages.ts";

/** To delete more keys, the user has to type the name of their folder. */
const untypedKeysMax = 100;
const namedKeysMax = 3;

/** Deletes exactly the versions that the confirmation dialog counted, so the undo is complete. */
export async function confirmDelete(path: string): Promise<void> {
  const entries = await readEntries(path);
  const within = datacenter.value;
  const count = entries.length;
  if (count === 0) throw new Error(t.gone(displayName(path)));
  const names = entries.slice(0, namedKeysMax).map(({ Key }) => displayName(Key.slice(path.length) || Key));
  const held = entries.filter(({ Session }) => Session).length;
  const onEnd = (done: number) => {
    closeDialog();
    if (done === count && datacenter.value === within && currentPath() === path) navigate(keyHref(parentOf(path)));
    if (done > 0) notify({ text: t.deleted(done), undo: () => undoDelete(path, entries) }, within);
  };
  confirm({
    icon: isFolder(path) ? "folder" : "trash",
    title: isFolder(path) ? t.deleteFolder(displayName(path), count) : t.deleteKey(displayName(path)),
    body: (
      <>
        {isFolder(path) ? (
          <div class="term small">
            {names.join(", ")}
            {count > namedKeysMax && t.more(count - namedKeysMax)}
          </div>
        ) : (
          t.undoable
        )}
        {held > 0 && <p>{t.held(held)}</p>}
        <Progress />
      </>
    ),
    action: t.deleteCount(count),
    typed: count > untypedKeysMax ? displayName(nameOf(path)) : undefined,
    others: (
      <Button icon="export" onClick={() => exportKeys(path)}>
        {t.exportFirst}
      </Button>
    ),
    run: () => runOperations(entries.map(deleteOperation), onEnd),
  });
}

/** A key that somebody has written since keeps its new value. */
async function undoDelete(path: string, entries: readonly Entry[]): Promise<void> {
  const writes = neededWrites(entries, await readEntries(path));
  const missing = writes.filter(({ before }) => before === undefined);
  await runOperations(missing.map(casOperation));
  notify({
    text: t.broughtBack(missing.length) + (writes.length > missing.length ? t.kept(writes.length - missing.length) : ""),
  });
}
