/** Ctrl-K: everything that a button can do, and every place. entries.ts finds them. */
import { useLayoutEffect, useState } from "preact/hooks";
import { type Command, registeredCommands } from "../base/commands.ts";
import { navigate } from "../base/router.ts";
import { closeDialog, HealthIcon, Icon, Modal, openDialog, runAndNotifyOnError } from "../parts/parts.ts";
import { type PaletteEntry, usePaletteEntries } from "./entries.ts";
import { paletteMessages as t } from "./messages.ts";

export const openPalette = (): void => openDialog(<Palette offered={registeredCommands()} />);

function choose(entry: PaletteEntry | undefined, { ctrlKey, metaKey }: MouseEvent | KeyboardEvent): void {
  if (entry === undefined) return;
  closeDialog();
  if ("run" in entry) void runAndNotifyOnError(entry);
  else if (ctrlKey || metaKey) open(entry.href, "_blank");
  else navigate(entry.href);
}

const idOf = (entry: PaletteEntry): string => ("run" in entry ? entry.label : entry.href);

/** `offered` are the page's commands from before the palette took the focus. */
function Palette({ offered }: { offered: readonly Command[] }) {
  const [text, setText] = useState("");
  const [chosenId, setChosenId] = useState("");
  const { word, actions, destinations } = usePaletteEntries(text, offered);
  const all: PaletteEntry[] = [...actions, ...destinations];
  // Typing a name and pressing Enter must be safe: it reruns a failing check, or navigates.
  const usual = actions[0]?.key === "r" ? actions[0] : (destinations[0] ?? actions[0]);
  const at = all.indexOf((all.find((entry) => idOf(entry) === chosenId) ?? usual) as PaletteEntry);
  useLayoutEffect(() => void document.getElementById(`entry-${at}`)?.scrollIntoView({ block: "nearest" }), [at]);
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.isComposing) return;
    const step = Number(event.key === "ArrowDown") - Number(event.key === "ArrowUp");
    if (event.key === "Enter") choose(all[at], event);
    else if (step !== 0 && all.length > 0) setChosenId(idOf(all.at((at + step) % all.length) as PaletteEntry));
    else if (event.key === "k" && (event.ctrlKey || event.metaKey)) closeDialog();
    else return;
    event.preventDefault();
  };
  const group = (title: string, entries: readonly PaletteEntry[]) =>
    entries.length > 0 && [
      <div key={title} class="h3" aria-hidden="true">
        {title}
      </div>,
      ...entries.map((entry) => (
        <Option key={idOf(entry)} id={`entry-${all.indexOf(entry)}`} entry={entry} word={word} selected={entry === all[at]} />
      )),
    ];
  const onInput = (value: string) => {
    setText(value);
    setChosenId("");
  };
  return (
    <Modal label={t.title}>
      <div class="pal">
        <div class="ask">
          <Icon name="search" />
          <input
            role="combobox"
            aria-label={t.title}
            aria-expanded={all.length > 0}
            aria-controls="entries"
            aria-activedescendant={all[at] && `entry-${at}`}
            autocapitalize="off"
            spellcheck={false}
            onInput={(event) => onInput(event.currentTarget.value)}
            onKeyDown={onKeyDown}
          />
          <button type="button" onClick={closeDialog}>
            <kbd>Esc</kbd>
          </button>
        </div>
        <div id="entries" role="listbox" aria-label={t.title} hidden={all.length === 0}>
          {group(t.actionsHeading, actions)}
          {group(t.destinations, destinations)}
        </div>
        {all.length === 0 && (
          <p class="h3" role="status">
            {t.nothing(text)}
          </p>
        )}
        <Legend />
      </div>
    </Modal>
  );
}

function Option({ id, entry, word, selected }: { id: string; entry: PaletteEntry; word: string; selected: boolean }) {
  const { label } = entry;
  const from = word === "" ? -1 : label.toLowerCase().indexOf(word);
  const key = "run" in entry && (selected ? "Enter" : entry.key);
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: the input keeps the focus and handles the keys
    <div
      id={id}
      class="entry"
      role="option"
      tabIndex={-1}
      aria-selected={selected || undefined}
      onClick={(event) => choose(entry, event)}
    >
      {"health" in entry && entry.health ? <HealthIcon health={entry.health} /> : <Icon name={entry.icon} />}
      <span class={"mono" in entry ? "cut mono" : "cut"}>
        {from < 0 ? (
          label
        ) : (
          <>
            {label.slice(0, from)}
            <mark>{label.slice(from, from + word.length)}</mark>
            {label.slice(from + word.length)}
          </>
        )}
      </span>
      <span class="end cut">{key ? <kbd>{key}</kbd> : "note" in entry && entry.note}</span>
    </div>
  );
}

function Legend() {
  return (
    <footer>
      <span>
        <kbd>↑</kbd>
        <kbd>↓</kbd>
        {t.choose}
      </span>
      <span>
        <kbd>Enter</kbd>
        {t.go}
      </span>
      <span class="grow">
        <kbd>Ctrl Enter</kbd>
        {t.newTab}
      </span>
      <span>
        <code>@</code>
        {t.nodes}
        <code>/</code>
        {t.keys}
        <code>&gt;</code>
        {t.actions}
      </span>
    </footer>
  );
}
