/**
 * One key. It is read first, and edited on request.
 *
 *   reader.tsx     the value, or two of its versions
 *   editor.tsx     the value while it is typed
 *   save.ts        the check-and-set
 *   conflict.tsx   the merge, if somebody else was faster
 *   history.tsx    earlier versions, and facts about the key
 *   history-switch.tsx   switches the history on or off
 *   validity.tsx   the result of the syntax check
 */
import { useLayoutEffect, useRef } from "preact/hooks";
import { features } from "../../base/agent.ts";
import { navigate } from "../../base/router.ts";
import { settings } from "../../base/settings.ts";
import { Button, Empty, Pending } from "../../parts/parts.ts";
import { keyHref } from "../address.ts";
import { draftOf, isUnsaved, setDraft } from "../drafts.ts";
import { PathBar } from "../path-bar.tsx";
import { useEntry, useVersions } from "../store/store.ts";
import { Conflict } from "./conflict.tsx";
import { Editor } from "./editor.tsx";
import { ChosenVersions, Facts, History } from "./history.tsx";
import { HistorySwitch } from "./history-switch.tsx";
import { Reader } from "./reader.tsx";
import { t } from "./words.ts";

export function Value({ path }: { path: string }) {
  const live = useEntry(path);
  const entry = live.data ?? undefined;
  const versions = useVersions(path, features.value.changes === true);
  const draft = settings.readOnly.value ? undefined : draftOf(path);
  const hasExisted = useRef(false);
  hasExisted.current ||= entry !== undefined;
  useLayoutEffect(() => {
    // Consul's own page ends the address of a key in "/edit". A key of that very name comes first.
    if (live.data === null && !hasExisted.current && !draft && path.endsWith("/edit"))
      navigate(keyHref(path.slice(0, -"/edit".length)), { replace: true });
  }, [live.data]);
  useLayoutEffect(() => () => void (isUnsaved(draftOf(path)) || setDraft(path, undefined)), []);

  if (draft?.theirs) return <Conflict key={draft.theirs.ModifyIndex} draft={draft} theirs={draft.theirs} versions={versions} />;
  return (
    <>
      <div class="edit">
        {draft ? (
          <Editor path={path} draft={draft} />
        ) : (
          <ChosenVersions path={path} entry={entry} versions={versions}>
            {entry ? (
              <Reader entry={entry} versions={versions} />
            ) : live.data === null ? (
              <Missing path={path} />
            ) : (
              <Pending live={live} things={t.keys} rule={`key ${JSON.stringify(path)} { policy = "read" }`} />
            )}
          </ChosenVersions>
        )}
      </div>
      <div>
        {versions.length > 0 && <History entry={entry} versions={versions} />}
        {entry && <Facts entry={entry} />}
        {features.value.changes && <HistorySwitch path={path} />}
      </div>
    </>
  );
}

function Missing({ path }: { path: string }) {
  return (
    <>
      <PathBar path={path} />
      <Empty icon="kv" title={t.missing}>
        <p>
          <Button class="tiny" icon="plus" writes onClick={() => setDraft(path, { base: undefined, text: "" })}>
            {t.create}
          </Button>
        </p>
      </Empty>
    </>
  );
}
