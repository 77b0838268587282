// biome-ignore-all lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll a value
/** A value as numbered, coloured lines: to read, to edit, and to compare. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { type BeforeAndAfter, type ChangedLineMarks, marksOf } from "./text/diff.ts";
import { type Format, formatOf, highlightLine, lineEnds, restoreLineEndings } from "./text/text.ts";

interface SourceProps {
  readonly label: string;
  readonly text: string;
  readonly format: Format | undefined;
  readonly marks?: ChangedLineMarks | undefined;
}

/** As in the style sheet. */
const lineHeight = 21;
/** For a longer value, only the lines near the viewport are rendered. */
const readLinesMax = 1000;
/** Of a longer value, a comparison shows only the lines around the differences. */
const comparedLinesMax = 40;
const context = [-2, -1, 0, 1, 2];

function Lines({
  lines,
  numbers,
  format,
  marks,
}: Pick<SourceProps, "format" | "marks"> & { lines: readonly string[]; numbers: readonly number[] }) {
  return numbers.map((at) => (
    <div key={at} class={marks?.get(at)} data-line={at + 1}>
      {highlightLine(lines[at] ?? "", format).map(({ role, text }) =>
        role === "plain" ? text : <span class={`as-${role}`}>{text}</span>,
      )}
    </div>
  ));
}

const range = (start: number, end: number): number[] => Array.from({ length: end - start }, (_, at) => start + at);
const useLines = (text: string): readonly string[] => useMemo(() => text.split(/\r?\n/), [text]);

export function CodeBlock({ label, text, ...highlighting }: SourceProps) {
  const lines = useLines(text);
  const step = readLinesMax / 4;
  const [steps, setSteps] = useState(0);
  const first = Math.max(0, Math.min((steps - 1) * step, lines.length - readLinesMax));
  return (
    <section
      class="src"
      aria-label={label}
      tabIndex={0}
      onScroll={({ currentTarget }) => setSteps(Math.floor(currentTarget.scrollTop / lineHeight / step))}
    >
      <code style={{ height: `${lines.length * lineHeight}px`, paddingTop: `${first * lineHeight}px` }}>
        <Lines lines={lines} numbers={range(first, Math.min(lines.length, first + readLinesMax))} {...highlighting} />
      </code>
    </section>
  );
}

/** A transparent text area over the coloured lines, so that undo and input methods are native. */
export function CodeEditor({ label, text, onInput, ...highlighting }: SourceProps & { onInput: (text: string) => void }) {
  const lines = useMemo(() => text.split(lineEnds), [text]);
  const input = useRef<HTMLTextAreaElement>(null);
  const [{ left, top }, setScroll] = useState({ left: 0, top: 0 });
  const first = Math.max(0, Math.floor(top / lineHeight) - 1);
  const [usualEnd] = useState(text.includes("\r\n") ? "\r\n" : "\n");
  useLayoutEffect(() => {
    input.current?.setSelectionRange(0, 0);
    input.current?.focus();
  }, []);
  return (
    <div class="src typing">
      <code aria-hidden="true" style={{ translate: `${-left}px ${first * lineHeight - top}px` }}>
        <Lines
          lines={lines}
          numbers={range(first, Math.min(lines.length, first + Math.ceil(innerHeight / lineHeight)))}
          {...highlighting}
        />
      </code>
      <textarea
        ref={input}
        aria-label={label}
        wrap="off"
        spellcheck={false}
        autocapitalize="off"
        value={lines.join("\n")}
        onInput={({ currentTarget }) => onInput(restoreLineEndings({ before: text, typed: currentTarget.value }, usualEnd))}
        onScroll={({ currentTarget }) => setScroll({ left: currentTarget.scrollLeft, top: currentTarget.scrollTop })}
      />
    </div>
  );
}

/** One half of a comparison. `children` stand beside its heading. */
export function DiffPane({ label, text, children, ...highlighting }: SourceProps & { children?: ComponentChildren }) {
  const lines = useLines(text);
  const isShown = (at: number) => lines.length <= comparedLinesMax || context.some((step) => highlighting.marks?.has(at + step));
  const numbers = range(0, lines.length).filter(isShown);
  return (
    <div>
      <div class="row">
        <h2 class="h3">{label}</h2>
        <span class="small faint">{children}</span>
      </div>
      <figure class="src" aria-label={label} tabIndex={0}>
        <code>
          <Lines lines={lines} numbers={numbers.slice(0, readLinesMax)} {...highlighting} />
        </code>
        {numbers.length > readLinesMax && <p class="pad">…</p>}
      </figure>
    </div>
  );
}

export function SideBySideDiff({
  path,
  texts,
  labels,
  notes,
}: {
  path: string;
  texts: BeforeAndAfter;
  labels: BeforeAndAfter;
  notes?: BeforeAndAfter;
}) {
  const marks = useMemo(() => marksOf(texts), [texts.before, texts.after]);
  return (
    <div class="diff">
      {(["before", "after"] as const).map((side) => (
        <DiffPane
          key={side}
          label={labels[side]}
          text={texts[side]}
          format={formatOf({ key: path, text: texts[side] })}
          marks={marks[side]}
        >
          {notes?.[side]}
        </DiffPane>
      ))}
    </div>
  );
}
