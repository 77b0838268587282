/** One lesson at a time. Its commands are buttons that type into the terminal. */
import { useSignal } from "@preact/signals";
import { Icon } from "./icon.tsx";
import { lessons } from "./lessons.ts";
import type { Session } from "./session.ts";

interface TourProps {
  readonly session: Session;
  readonly showPage: (page: string) => void;
  readonly onEnd: () => void;
}

export function Tour({ session, showPage, onEnd }: TourProps) {
  const at = useSignal(0);
  const done = useSignal<ReadonlySet<string>>(new Set());
  const { title, text, commands, page } = lessons[at.value]!;
  const isLast = at.value === lessons.length - 1;

  function turn(step: number): void {
    session.interrupt();
    at.value += step;
  }
  async function run(command: string, key: string): Promise<void> {
    session.interrupt();
    showPage(page);
    // The exit code does not count, because some commands are there to fail.
    await session.run(command);
    done.value = new Set(done.value).add(key);
  }
  return (
    <section class="card tour" aria-label="Tour">
      <header>
        <h2 aria-live="polite">{title}</h2>
        <small class="faint grow">
          {at.value + 1} of {lessons.length}
        </small>
        <button type="button" class="btn tiny bare" disabled={at.value === 0} onClick={() => turn(-1)}>
          Back
        </button>
        <button type="button" class="btn tiny main" onClick={isLast ? onEnd : () => turn(1)}>
          {isLast ? "Finish" : "Next"}
        </button>
      </header>
      <div class="pad" key={title}>
        <p class="dim">{text}</p>
        {commands.map((command, index) => (
          <button type="button" class="lesson-command" key={title + index} onClick={() => run(command, title + index)}>
            <code class="grow">
              {command.split(/(\s+)/).map((word) => (word.startsWith("-") ? <span key={word}>{word}</span> : word))}
            </code>
            <Icon name={done.value.has(title + index) ? "check" : "play"} /> Run
          </button>
        ))}
      </div>
    </section>
  );
}
