/** The outcome of what the user has done: a failure, a success, or an offer to undo it. */
import { signal } from "@preact/signals";
import { useLayoutEffect } from "preact/hooks";
import { statusOf } from "../base/api.ts";
import { parsePermissionDenied } from "../base/denial.ts";
import { refreshLiveQueries } from "../base/live.ts";
import { datacenter, href, route } from "../base/router.ts";
import { minute } from "../base/time.ts";
import { type Health, HealthIcon, Icon } from "./marks.tsx";
import { t } from "./messages.ts";

interface Notice {
  readonly text: string;
  readonly health?: Health;
  /** The raw error message or output, in a collapsible section. */
  readonly details?: string;
  readonly undo?: (() => Promise<unknown>) | undefined;
}

/** A notice, with the place where it arose. */
type Shown = Notice & { readonly datacenter: string; readonly path: string };

const noticesMax = 5;
const lifetimes = { plain: 5000, detailed: minute / 2, undo: 10 * minute };
const notices = signal<readonly Shown[]>([]);
const pathIn = (within: string): string => href([route.value.page, ...route.value.rest], {}, within);

/** `within` is the datacenter of the action, which the user may have left meanwhile. */
export function notify(notice: Notice, within = datacenter.value): void {
  const shown = { ...notice, datacenter: within, path: pathIn(within) };
  // A newer outcome replaces an older one, but must not take away a chance to undo.
  notices.value = [...notices.value.filter(({ undo }) => undo).slice(-noticesMax), shown];
  setTimeout(() => dismiss(shown), lifetimes[notice.undo ? "undo" : notice.details ? "detailed" : "plain"]);
}

function dismiss(notice: Notice): void {
  notices.value = notices.value.filter((other) => other !== notice);
}

/** Runs an action and shows its failure. Never rejects. */
export async function runAndNotifyOnError({ run, writes }: { run: () => unknown; writes?: boolean | undefined }): Promise<void> {
  try {
    await run();
  } catch (error) {
    notify({ health: "crit", ...explainError(error) });
  }
  if (writes) refreshLiveQueries();
}

export function explainError(error: unknown): { text: string; details: string } {
  const details = error instanceof Error ? error.message : String(error);
  const status = statusOf(error);
  if (status === undefined) return { text: details, details: "" };
  if (status === 0) return { text: t.agentSilent, details };
  if (status === 403)
    return { text: /restricted/.test(details) ? t.restricted : /denied|ACL/.test(details) ? t.denied : t.failed, details };
  return { text: /No cluster leader/.test(details) ? t.leaderless : t.failed, details };
}

export function NoticeErrorDetails({ text, details }: Notice) {
  if (!details) return null;
  const denial = parsePermissionDenied(details);
  if (denial)
    return (
      <div class="small">
        <p class="dim">{t.ruleFor(denial.accessor)}</p>
        <pre class="term">{denial.rule}</pre>
      </div>
    );
  return (
    <details class="small" open={text === t.failed}>
      <summary>{t.details}</summary>
      <pre>{details}</pre>
    </details>
  );
}

/** The path of the page that shows its own offers to undo. */
const hostingPath = signal<string | undefined>(undefined);
const isHosted = ({ undo, path }: Shown): boolean => undo !== undefined && path === hostingPath.value;

/** Offers to undo the removals that were made on this page. A page has one, at its list. */
export function UndoNotices() {
  const path = pathIn(datacenter.value);
  useLayoutEffect(() => {
    hostingPath.value = path;
    return () => {
      hostingPath.value = undefined;
    };
  }, [path]);
  return <Cards class="undos" shown={notices.value.filter(isHosted)} />;
}

/** Shows in a corner all notices that have no place on the page. */
export function Notices() {
  // An undo writes to the chosen datacenter, so it is offered only in its own.
  const shown = notices.value.filter((notice) => notice.datacenter === datacenter.value && !isHosted(notice));
  return <Cards class="notices" shown={shown} />;
}

function Cards({ class: className, shown }: { class: string; shown: readonly Shown[] }) {
  const undo = (notice: Notice) => runAndNotifyOnError({ writes: true, run: () => notice.undo?.().then(() => dismiss(notice)) });
  return (
    <div class={className} role="status">
      {shown.map((notice) => (
        <div key={notice} class="card pad row">
          <HealthIcon health={notice.health ?? "ok"} />
          <div class="grow">
            {notice.text}
            <NoticeErrorDetails {...notice} />
          </div>
          {notice.undo && (
            <button type="button" class="btn tiny" onClick={() => undo(notice)}>
              <Icon name="back" />
              {t.undo}
            </button>
          )}
          <button type="button" class="btn tiny bare icon" aria-label={t.close} onClick={() => dismiss(notice)}>
            <Icon name="x" />
          </button>
        </div>
      ))}
    </div>
  );
}
