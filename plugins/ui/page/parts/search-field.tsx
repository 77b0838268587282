import { useRef } from "preact/hooks";
import { useKeys } from "../base/keyboard.ts";
import { Icon } from "./marks.tsx";
import { t } from "./messages.ts";

interface SearchProps {
  readonly label: string;
  readonly placeholder?: string;
  readonly value: string;
  readonly onInput: (value: string) => void;
  /** Matches the start of the value that is shown as tokens, each with a space behind it. */
  readonly tokens?: RegExp;
}

/** "/" enters the field, Escape clears it, and Enter or the arrow down leave it for the list. */
export function SearchField({ label, placeholder = label, value, onInput, tokens }: SearchProps) {
  const input = useRef<HTMLInputElement>(null);
  const head = tokens?.exec(value)?.[0] ?? "";
  useKeys({ "/": () => input.current?.focus(), Escape: () => value !== "" && onInput("") });
  const onKeyDown = (event: KeyboardEvent) => {
    const { key } = event;
    if (event.isComposing) return;
    if (key === "Backspace" && head !== "" && head === value) onInput(head.trimEnd());
    else if (key === "Escape" && value === "") input.current?.blur();
    else if (key === "Enter" || key === "ArrowDown")
      document.querySelector<HTMLElement>("main :is(tbody, .tree, .feed) a")?.focus();
    else return;
    event.preventDefault();
  };
  return (
    <div class="field grow search">
      <Icon name="search" />
      {head.match(/\S+/g)?.map((token) => (
        <button
          key={token}
          type="button"
          class="token"
          aria-label={t.drop(token)}
          onClick={() => onInput(value.replace(`${token} `, ""))}
        >
          {token} ×
        </button>
      ))}
      <input
        ref={input}
        aria-label={label}
        placeholder={placeholder}
        spellcheck={false}
        autocapitalize="off"
        value={value.slice(head.length)}
        onInput={(event) => onInput(head + event.currentTarget.value)}
        onKeyDown={onKeyDown}
      />
      <kbd>/</kbd>
    </div>
  );
}
