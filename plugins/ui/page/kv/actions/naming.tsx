import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { displayName } from "../../base/messages.ts";
import { navigate } from "../../base/router.ts";
import { Button, closeDialog, Dialog, notify, openDialog } from "../../parts/parts.ts";
import { keyHref } from "../address.ts";
import { draftOf, setDraft } from "../drafts.ts";
import { t as page } from "../messages.ts";
import { casOperation, deleteOperation, neededWrites } from "../store/operations.ts";
import { isFolder, isUrlSafePath, nameOf } from "../store/pairs.ts";
import { readEntries } from "../store/store.ts";
import { Progress, runOperations } from "./carry-out.tsx";
import { Preview } from "./import.tsx";
import { t } from "./messages.ts";

export const openCreateDialog = (folder: string): void =>
  openDialog(<Naming icon="plus" title={page.newKey} action={t.create} initial={folder} run={create} />);

export const openCopyDialog = (from: string): void =>
  openDialog(
    <Naming
      icon="copy"
      title={`${t.copy} ${displayName(from)}`}
      action={t.copy}
      initial={from}
      run={(to) => copy({ from, to })}
    />,
  );

export const openMoveDialog = (from: string): void =>
  openDialog(
    <Naming
      icon="arrow"
      title={t.moveTitle(displayName(from))}
      action={t.move}
      initial={from}
      run={(to) => move({ from, to })}
    />,
  );

function Naming({
  icon,
  title,
  action,
  initial,
  run,
}: Record<"icon" | "title" | "action" | "initial", string> & { run: (path: string) => Promise<void> }) {
  const [path, setPath] = useState(initial);
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => input.current?.setSelectionRange(initial.length, initial.length), []);
  const mistake = isUrlSafePath(path) ? undefined : t.badSegment;
  return (
    <Dialog icon={icon} title={title}>
      <label>
        <span class="small dim">{t.path}</span>
        <span class="field">
          <input
            ref={input}
            class="mono"
            spellcheck={false}
            autocapitalize="off"
            value={path}
            onInput={(event) => setPath(event.currentTarget.value)}
          />
        </span>
      </label>
      <p class="small dim" role="status">
        {mistake ?? t.slashes}
      </p>
      <Progress />
      <div class="row">
        <Button
          class="main"
          writes
          submits
          off={path === "" || path === initial ? t.typePath : mistake}
          onClick={() => run(path)}
        >
          {action}
        </Button>
        <Button onClick={closeDialog}>{t.cancel}</Button>
      </div>
    </Dialog>
  );
}

/** A new key is written when its value is saved, so that no watcher sees it empty. */
async function create(path: string): Promise<void> {
  if ((await readEntries(path)).length > 0) throw new Error(t.exists(displayName(path)));
  if (isFolder(path)) await runOperations([casOperation({ after: { Key: path, Value: null, Flags: "0" } })]);
  else setDraft(path, draftOf(path) ?? { base: undefined, text: "" });
  show(path);
}

interface SourceAndTarget {
  readonly from: string;
  readonly to: string;
}

/** A key that goes to a folder keeps its name. A folder stays a folder. */
async function plan({ from, to }: SourceAndTarget) {
  const target = isFolder(from) ? to.replace(/\/?$/, "/") : isFolder(to) ? to + nameOf(from) : to;
  const [entries, present] = await Promise.all([readEntries(from), readEntries(target)]);
  if (entries.length === 0) throw new Error(t.gone(displayName(from)));
  return {
    target,
    present,
    steps: entries.map((entry) => ({ entry, after: { ...entry, Key: target + entry.Key.slice(from.length) } })),
  };
}

async function copy(paths: SourceAndTarget): Promise<void> {
  const { target, present, steps } = await plan(paths);
  const writes = neededWrites(
    steps.map(({ after }) => after),
    present,
  );
  if (present.length > 0)
    return openDialog(<Preview action="copy" source={displayName(paths.from)} count={steps.length} writes={writes} />);
  await runOperations(writes.map(casOperation));
  show(target);
  notify({ text: t.written(writes.length) });
}

/** Each key is written before it is deleted, so a move that stops halfway loses nothing. */
async function move(paths: SourceAndTarget): Promise<void> {
  const { target, present, steps } = await plan(paths);
  const taken = new Set(present.map(({ Key }) => Key));
  for (const { entry, after } of steps) {
    if (taken.has(after.Key)) throw new Error(t.exists(displayName(after.Key)));
    if (entry.Session) throw new Error(t.locked(displayName(entry.Key)));
  }
  await runOperations(steps.flatMap(({ entry, after }) => [casOperation({ after }), deleteOperation(entry)]));
  show(target);
  notify({ text: t.moved(steps.length) });
}

function show(path: string): void {
  closeDialog();
  navigate(keyHref(path));
}
