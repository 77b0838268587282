/** One JSON document: read first, and edited on request. */
import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { statusOf } from "../base/api.ts";
import { useCommands } from "../base/commands.ts";
import { useKeys } from "../base/keyboard.ts";
import { displayName } from "../base/messages.ts";
import { datacenter } from "../base/router.ts";
import { onSignOut, settings } from "../base/settings.ts";
import { CodeBlock, CodeEditor, SideBySideDiff } from "../kv/source.tsx";
import { useSyntaxIssue, Validity } from "../kv/value/validity.tsx";
import { explainError, NoticeErrorDetails } from "../parts/notices.tsx";
import { Button, CommandButton, confirm, copyText, HealthIcon, runAndNotifyOnError } from "../parts/parts.ts";
import { type Fields, inexactIntegers } from "./documents.ts";
import { t } from "./messages.ts";

interface Draft {
  /** The text from which the edit began. */
  readonly base: string;
  readonly text: string;
}

/** Drafts survive navigation, but not closing the tab or signing out. */
const drafts = signal<ReadonlyMap<string, Draft>>(new Map());
onSignOut(() => {
  drafts.value = new Map();
});
const isUnsaved = (draft: Draft | undefined): boolean => draft !== undefined && draft.text !== draft.base;

addEventListener("beforeunload", (event) => {
  if ([...drafts.value.values()].some(isUnsaved)) event.preventDefault();
});

function setDraft(key: string, draft: Draft | undefined): void {
  const changed = new Map(drafts.value);
  if (draft === undefined) changed.delete(key);
  else changed.set(key, draft);
  drafts.value = changed;
}

const keyOf = (id: string): string => `${datacenter.value} ${id}`;

interface DocumentProps {
  /** Tells the drafts apart. */
  readonly id: string;
  /** The stored text, or the example of a new document. Undefined if there is none to show. */
  readonly text: string | undefined;
  /** Leaves the page of a new document, which has nothing to read. */
  readonly cancel?: () => void;
  /** If the stored text is no longer `base`, writes nothing and resolves with that text. */
  readonly save: (fields: Fields, base: string) => Promise<string | undefined>;
  /** Shown if there is neither a text nor a draft. */
  readonly children?: ComponentChildren;
}

export function DocumentEditor(props: DocumentProps) {
  const { text, cancel } = props;
  const key = keyOf(props.id);
  const fresh = text === undefined ? undefined : { base: text, text };
  const draft = settings.readOnly.value ? undefined : (drafts.value.get(key) ?? (cancel && fresh));
  const edit = { label: t.edit, icon: "edit", key: "e", writes: true, run: () => setDraft(key, fresh) };
  useCommands(fresh && !draft ? [edit] : []);
  useLayoutEffect(() => () => void (isUnsaved(drafts.peek().get(key)) || setDraft(key, undefined)), [key]);
  if (draft) return <Editor key={key} {...props} draftKey={key} draft={draft} />;
  if (text === undefined) return props.children;
  return (
    <section class="card edit document">
      <div class="bar">
        <span class="grow small dim">JSON</span>
        <Button class="tiny bare" icon="copy" onClick={() => copyText(text)}>
          {t.copy}
        </Button>
        <CommandButton class="tiny" command={edit}>
          {t.edit}
        </CommandButton>
      </div>
      <CodeBlock label={t.definition} text={text} format="JSON" />
    </section>
  );
}

function parse(text: string): Fields {
  let fields: unknown;
  try {
    fields = JSON.parse(text);
  } catch {
    throw new Error(t.notJson);
  }
  if (typeof fields !== "object" || fields === null || Array.isArray(fields)) throw new Error(t.notObject);
  const [inexact] = inexactIntegers(fields);
  if (inexact !== undefined) throw new Error(t.inexact(displayName(inexact)));
  return fields as Fields;
}

function Editor({ draftKey, draft, cancel, save }: DocumentProps & { draftKey: string; draft: Draft }) {
  const mistake = useSyntaxIssue(draft.text, "JSON");
  const [saveError, setSaveError] = useState<unknown>();
  const [theirs, setTheirs] = useState<string>();
  const end = async () => {
    setDraft(draftKey, undefined);
    cancel?.();
  };
  const close = () =>
    isUnsaved(draft) ? confirm({ title: t.confirmDiscard, body: t.discardBody, action: t.discard, run: end }) : end();
  const submit = async (base = draft.base) => {
    setSaveError(undefined);
    try {
      const stored = await save(parse(draft.text), base);
      setTheirs(stored);
      if (stored === undefined) setDraft(draftKey, undefined);
    } catch (error) {
      setSaveError(error);
    }
  };
  useKeys({ "Mod+s": () => runAndNotifyOnError({ writes: true, run: submit }), Escape: close });
  return (
    <section class="card edit document">
      <div class="bar">
        <span class="grow small dim">{isUnsaved(draft) ? t.unsaved : "JSON"}</span>
        <Button class="tiny bare" onClick={close}>
          {t.cancel}
        </Button>
        <Button class="tiny main" writes busy={t.saving} onClick={submit}>
          {t.save}
        </Button>
      </div>
      {saveError !== undefined && <SaveError error={saveError} />}
      {theirs !== undefined && <Conflict theirs={theirs} mine={draft.text} overwrite={() => submit(theirs)} />}
      <CodeEditor
        label={t.definition}
        text={draft.text}
        format="JSON"
        marks={new Map(mistake && [[mistake.line - 1, "both"]])}
        onInput={(text) => setDraft(draftKey, { ...draft, text })}
      />
      <div class="bar last">
        <Validity format="JSON" mistake={mistake} />
      </div>
    </section>
  );
}

/** Consul answers a wrong definition with 400 or 500, and its text is the explanation. */
function SaveError({ error }: { error: unknown }) {
  const explained = explainError(error);
  const isValidationError =
    [400, 500].includes(statusOf(error) ?? 0) && !/No cluster leader|rpc error getting client/.test(explained.details);
  return (
    <div class="banner crit" role="alert">
      <HealthIcon health="crit" />
      <div class="grow">
        {isValidationError ? t.refused : explained.text}
        {isValidationError ? <pre>{explained.details}</pre> : <NoticeErrorDetails {...explained} />}
      </div>
    </div>
  );
}

function Conflict({ theirs, mine, overwrite }: { theirs: string; mine: string; overwrite: () => unknown }) {
  return (
    <>
      <div class="banner row wrap" role="alert">
        <HealthIcon health="warn" />
        <span class="grow">{t.overtaken}</span>
        <Button class="tiny" writes onClick={overwrite}>
          {t.overwrite}
        </Button>
      </div>
      <SideBySideDiff path=".json" texts={{ before: theirs, after: mine }} labels={{ before: t.theirs, after: t.mine }} />
    </>
  );
}
