/**
 * The visible part of the playground, in the web UI's design system.
 *
 *   tour.tsx  lessons.ts         the guided tour
 *   terminal.tsx  session.ts     the terminal and its state
 *   frame.ts                     the environment of the web UI, which runs in a frame
 */
import { useSignal } from "@preact/signals";
import { useRef } from "preact/hooks";
import type { ConsoleFrame } from "./frame.ts";
import { Icon } from "./icon.tsx";
import type { Session } from "./session.ts";
import { Terminal } from "./terminal.tsx";
import { Tour } from "./tour.tsx";

interface PageProps {
  readonly session: Session;
  /** The web UI as one HTML document. */
  readonly consoleHtml: string;
  readonly isKept: boolean;
  readonly fetchAgent: typeof fetch;
  readonly startOver: () => void;
}

export function Page({ session, consoleHtml, isKept, fetchAgent, startOver }: PageProps) {
  const frame = useRef<ConsoleFrame | null>(null);
  const hasTour = useSignal(true);
  /** A narrow screen has room for only one. */
  const pane = useSignal("Terminal");
  const toggleTour = () => {
    hasTour.value = !hasTour.value;
    pane.value = "Terminal";
  };
  const connect = (element: HTMLIFrameElement | null) => {
    frame.current = element && Object.assign(element, { fetchAgent });
  };
  return (
    <>
      <header class="top">
        <h1 class="brand">
          <Icon name="logo" /> <span class="no-phone">Proconsul</span> <span class="dim">Playground</span>
        </h1>
        <span class="grow" />
        <small class="dim no-phone">{isKept ? "Data are kept in this browser" : "Data last as long as this tab"}</small>
        <button type="button" class="btn bare" onClick={toggleTour}>
          {hasTour.value ? "Hide tour" : "Show tour"}
        </button>
        <button type="button" class="btn" onClick={startOver}>
          Erase all
        </button>
        <div class="seg">
          {["Terminal", "Console"].map((name) => (
            <button type="button" key={name} aria-pressed={pane.value === name} onClick={() => (pane.value = name)}>
              {name}
            </button>
          ))}
        </div>
      </header>
      <main class="panes" aria-label="Playground" data-pane={pane.value}>
        <div class="desk">
          {hasTour.value && <Tour session={session} showPage={(page) => frame.current?.showPage?.(page)} onEnd={toggleTour} />}
          <Terminal session={session} />
        </div>
        <iframe class="card" title="Console" ref={connect} srcdoc={consoleHtml} />
      </main>
    </>
  );
}
