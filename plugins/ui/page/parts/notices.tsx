/** The outcome of what the visitor has done: a failure, a success, or an offer to undo it. */
import { signal } from "@preact/signals";
import { statusOf } from "../base/api.ts";
import { refresh } from "../base/live.ts";
import { datacenter } from "../base/router.ts";
import { minute } from "../base/time.ts";
import { type Health, Icon, Mark } from "./marks.tsx";
import { t } from "./words.ts";

interface Notice {
  readonly text: string;
  readonly health?: Health;
  /** A machine's own words, folded away. */
  readonly details?: string;
  readonly undo?: (() => Promise<unknown>) | undefined;
}

const noticesMax = 5;
const lifetimes = { plain: 5000, detailed: minute / 2, undo: 10 * minute };
const notices = signal<readonly (Notice & { readonly datacenter: string })[]>([]);

/** `within` is the datacenter of the deed, which the visitor may have left meanwhile. */
export function notify(notice: Notice, within = datacenter.value): void {
  const shown = { ...notice, datacenter: within };
  // A newer outcome replaces an older one, but must not take away a chance to undo.
  notices.value = [...notices.value.filter(({ undo }) => undo).slice(-noticesMax), shown];
  setTimeout(() => dismiss(shown), lifetimes[notice.undo ? "undo" : notice.details ? "detailed" : "plain"]);
}

function dismiss(notice: Notice): void {
  notices.value = notices.value.filter((other) => other !== notice);
}

/** Runs a deed and shows its failure. Never rejects. */
export async function attempt({ run, writes }: { run: () => unknown; writes?: boolean | undefined }): Promise<void> {
  try {
    await run();
  } catch (error) {
    notify({ health: "crit", ...explain(error) });
  }
  if (writes) refresh();
}

export function explain(error: unknown): { text: string; details: string } {
  const details = error instanceof Error ? error.message : String(error);
  const status = statusOf(error);
  if (status === undefined) return { text: details, details: "" };
  if (status === 0) return { text: t.agentSilent, details };
  if (status === 403)
    return { text: /restricted/.test(details) ? t.restricted : /denied|ACL/.test(details) ? t.denied : t.failed, details };
  return { text: /No cluster leader/.test(details) ? t.leaderless : t.failed, details };
}

export function Details({ text, details }: Notice) {
  if (!details) return null;
  return (
    <details class="small" open={text === t.failed}>
      <summary>{t.details}</summary>
      <pre>{details}</pre>
    </details>
  );
}

export function Notices() {
  const undo = (notice: Notice) => attempt({ writes: true, run: () => notice.undo?.().then(() => dismiss(notice)) });
  // An undo writes to the chosen datacenter, so it is offered only in its own.
  const shown = notices.value.filter((notice) => notice.datacenter === datacenter.value);
  return (
    <div class="notices" role="status">
      {shown.map((notice) => (
        <div key={notice} class="card pad row">
          <Mark health={notice.health ?? "ok"} />
          <div class="grow">
            {notice.text}
            <Details {...notice} />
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
