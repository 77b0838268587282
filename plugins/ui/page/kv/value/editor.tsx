import { useKeys } from "../../base/keyboard.ts";
import { attempt, Button, confirm } from "../../parts/parts.ts";
import { type Draft, isUnsaved, setDraft } from "../drafts.ts";
import { PathBar } from "../path-bar.tsx";
import { SourceInput } from "../source.tsx";
import { formatOf } from "../text/text.ts";
import { t as page } from "../words.ts";
import { save } from "./save.ts";
import { useMistake, Validity } from "./validity.tsx";
import { t } from "./words.ts";

export function Editor({ path, draft }: { path: string; draft: Draft }) {
  const format = formatOf({ key: path, text: draft.text });
  const mistake = useMistake(draft.text, format);
  const unsaved = isUnsaved(draft);
  const end = async () => setDraft(path, undefined);
  const close = () =>
    unsaved && draft.text ? confirm({ title: t.discardTitle, body: t.discardBody, deed: t.discard, run: end }) : end();
  useKeys({ "Mod+s": () => attempt({ writes: true, run: () => save(path) }), Escape: close });
  return (
    <>
      <PathBar path={path}>
        <Button class="tiny bare" onClick={close}>
          {t.close}
        </Button>
        <Button class="tiny main" writes busy={t.saving} onClick={() => save(path)}>
          {t.save}
        </Button>
      </PathBar>
      <SourceInput
        label={t.value}
        text={draft.text}
        format={format}
        marks={new Map(mistake && [[mistake.line - 1, "both"]])}
        onInput={(text) => setDraft(path, { ...draft, text })}
      />
      <div class="bar last">
        <Validity format={format} mistake={mistake} />
        <span class="small faint" role="status">
          {unsaved ? page.unsaved : t.saved}
        </span>
      </div>
    </>
  );
}
