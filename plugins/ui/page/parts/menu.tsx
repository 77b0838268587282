import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Command, isAllowed } from "../base/commands.ts";
import { moveFocusByArrowKey } from "./choice.tsx";
import { Icon } from "./marks.tsx";
import { runAndNotifyOnError } from "./notices.tsx";

/** A button that opens a list of commands. Without `children` it shows three dots. */
export function Menu(props: { label: string; commands: readonly Command[]; class?: string; children?: ComponentChildren }) {
  const [open, setOpen] = useState(false);
  const opener = useRef<HTMLButtonElement>(null);
  const list = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => list.current?.querySelector("button")?.focus(), [open]);
  const commands = props.commands.filter(isAllowed);
  if (commands.length === 0) return null;
  const close = () => {
    opener.current?.focus();
    setOpen(false);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== "Escape") return moveFocusByArrowKey(event);
    event.preventDefault();
    close();
  };
  const choose = (command: Command) => {
    close();
    void runAndNotifyOnError(command);
  };
  return (
    <div class="drop" onFocusOut={(event) => event.currentTarget.contains(event.relatedTarget as Node) || setOpen(false)}>
      <button
        ref={opener}
        type="button"
        class={props.class ?? "btn icon"}
        aria-label={props.label}
        aria-haspopup="menu"
        aria-expanded={open}
        onClick={() => setOpen(!open)}
      >
        {props.children ?? <Icon name="more" />}
      </button>
      {open && (
        <div ref={list} class="menu" role="menu" tabIndex={-1} aria-label={props.label} onKeyDown={onKeyDown}>
          {commands.map((command) => (
            <button
              key={command.label}
              type="button"
              role="menuitem"
              class={command.risk ? "risk" : ""}
              onClick={() => choose(command)}
            >
              <Icon name={command.icon} />
              <span class="cut">{command.label}</span>
              {command.key && <kbd>{command.key}</kbd>}
            </button>
          ))}
        </div>
      )}
    </div>
  );
}
