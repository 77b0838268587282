import type { ComponentChildren } from "preact";

const steps: Readonly<Record<string, number>> = { ArrowLeft: -1, ArrowUp: -1, ArrowRight: 1, ArrowDown: 1 };

/** Lets the arrow keys move the focus among the controls of the element that listens. */
export function moveFocusByArrowKey(event: KeyboardEvent): void {
  const step = steps[event.key];
  if (step === undefined || event.altKey) return;
  event.preventDefault();
  const controls = [...(event.currentTarget as Element).querySelectorAll<HTMLElement>("a, button")];
  controls.at((controls.indexOf(event.target as HTMLElement) + step) % controls.length)?.focus();
}

export function SegmentedControl<Value>(props: {
  label: string;
  value: Value;
  options: readonly (readonly [Value, ComponentChildren])[];
  onChange: (value: Value) => void;
}) {
  return (
    <div class="seg" role="toolbar" aria-label={props.label} onKeyDown={moveFocusByArrowKey}>
      {props.options.map(([value, text]) => (
        <button key={value} type="button" aria-pressed={value === props.value} onClick={() => props.onChange(value)}>
          {text}
        </button>
      ))}
    </div>
  );
}

/** Each tab has its own address. */
export function Tabs({ tabs }: { tabs: readonly { href: string; label: ComponentChildren; selected: boolean }[] }) {
  return (
    <div class="tabs" role="tablist" onKeyDown={moveFocusByArrowKey}>
      {tabs.map(({ href, label, selected }) => (
        <a key={href} role="tab" href={href} aria-selected={selected}>
          {label}
        </a>
      ))}
    </div>
  );
}
