/** One dialog at a time. The browser's own element holds the focus and gives it back. */
import { signal } from "@preact/signals";
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Count, createTask, type Task, taskProgress } from "../base/task.ts";
import { Button } from "./button.tsx";
import { Icon } from "./marks.tsx";
import { t } from "./messages.ts";
import { Notices, notify } from "./notices.tsx";

/** Aborting `lifetime` cancels the dialog's task. */
const open = signal<{ readonly dialog: VNode; readonly lifetime: AbortController } | undefined>(undefined);

/** `dialog` is a component that draws a {@link Dialog} or a {@link Modal}. */
export function openDialog(dialog: VNode): void {
  open.peek()?.lifetime.abort();
  open.value = { dialog, lifetime: new AbortController() };
}

/**
 * For the user's own step. After an `await`, another dialog may be open, so use {@link runTask}.
 */
export function closeDialog(): void {
  document.querySelector("dialog")?.close();
  open.peek()?.lifetime.abort();
  open.value = undefined;
}

/** Runs `work` as the task of the open dialog, if there is one, and closes that on success. */
export async function runTask(work: (task: Task) => Promise<unknown>): Promise<void> {
  const own = open.peek();
  const task = createTask(own?.lifetime ?? new AbortController(), {
    closeDialog: () => own && own === open.peek() && closeDialog(),
    onLateCancel: () => notify({ health: "warn", text: t.tooLate }),
  });
  await work(task);
  task.closeDialog();
}

const progressOfDialog = (): Count | undefined => open.value && taskProgress.value.get(open.value.lifetime);

/** Everything outside an open dialog is inert, so the notices move into it. */
export const ActiveDialogOrNotices = () => open.value?.dialog ?? <NoticesAndTasks />;

function NoticesAndTasks() {
  const withoutDialog = [...taskProgress.value].filter(
    ([lifetime]) => lifetime !== open.value?.lifetime && !lifetime.signal.aborted,
  );
  return (
    <Notices>
      {withoutDialog.map(([lifetime, count]) => (
        <div key={lifetime} class="card pad row">
          <Progress {...count} />
          <Button class="tiny" onClick={() => lifetime.abort()}>
            {t.cancel}
          </Button>
        </div>
      ))}
    </Notices>
  );
}

function Progress({ done, all }: Count) {
  return (
    <div class="grow small dim" aria-live="off">
      <progress aria-label={t.progress} value={done} max={all} />
      {t.doneOf({ done, all })}
    </div>
  );
}

interface ModalProps {
  /** True if a stray click beside the dialog must not close it. */
  readonly isSticky?: boolean | undefined;
  readonly children: ComponentChildren;
}

export function Modal({ label, isSticky, children }: ModalProps & { label: string }) {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    if (!element.current?.open) element.current?.showModal();
  });
  return (
    <dialog
      ref={element}
      class="backdrop"
      aria-label={label}
      onCancel={closeDialog}
      onPointerDown={({ target }) => target === element.current && !isSticky && closeDialog()}
    >
      {children}
      <NoticesAndTasks />
    </dialog>
  );
}

export function Dialog({ title, icon, isSticky, children }: ModalProps & { title: string; icon?: string }) {
  const progress = progressOfDialog();
  return (
    <Modal label={title} isSticky={isSticky || progress !== undefined}>
      <form class="card note-card" onSubmit={(event) => event.preventDefault()}>
        {icon && <Icon name={icon} />}
        <h2>{title}</h2>
        {children}
        {progress && <Progress {...progress} />}
      </form>
    </Modal>
  );
}

interface ConfirmOptions {
  readonly title: string;
  readonly icon?: string;
  readonly body: ComponentChildren;
  /** The button's text, which names the action. */
  readonly action: string;
  /** A name that the user has to type first. */
  readonly typed?: string | undefined;
  /** The text of the button that declines. The default is "Keep it". */
  readonly refusal?: string;
  /** Further buttons. */
  readonly others?: ComponentChildren;
  /** False if the action sends nothing, so that it also works in read-only mode and offline. */
  readonly writes?: boolean;
  /** The dialog stays open if this rejects. */
  readonly run: (task: Task) => Promise<unknown>;
}

export const confirm = (options: ConfirmOptions): void => openDialog(<Confirmation {...options} />);

function Confirmation({
  title,
  icon = "trash",
  body,
  action,
  refusal = t.keep,
  typed = "",
  others,
  writes = true,
  run,
}: ConfirmOptions) {
  const [text, setText] = useState("");
  const [isRunning, setIsRunning] = useState(false);
  const begin = () => {
    setIsRunning(true);
    return runTask(run).finally(() => setIsRunning(false));
  };
  // A single request cannot be called back.
  const isTooLate = isRunning && progressOfDialog() === undefined;
  return (
    <Dialog title={title} icon={icon}>
      <div class="dim">{body}</div>
      {typed && (
        <label>
          <span class="small dim">{t.typeName(typed)}</span>
          <span class="field">
            <input class="mono" value={text} onInput={(event) => setText(event.currentTarget.value)} />
          </span>
        </label>
      )}
      <div class="row wrap">
        <Button class="risk" writes={writes} submits off={text === typed ? undefined : t.typeName(typed)} onClick={begin}>
          {action}
        </Button>
        {others}
        <Button isDefault={typed === ""} off={isTooLate ? t.underWay : undefined} onClick={closeDialog}>
          {refusal}
        </Button>
      </div>
    </Dialog>
  );
}
