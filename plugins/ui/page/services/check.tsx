import { reservedCheckTypes } from "../../../../core/config/definitions/check-kind.ts";
import { awaitsFirstResult, parseDurationMillis } from "../../../../core/state/catalog/health/health.ts";
import { useLive } from "../base/live.ts";
import { displayName, shellQuote } from "../base/messages.ts";
import { durationText, hoursAndMinutesText, minute, now } from "../base/time.ts";
import { t as common } from "../catalog/messages.ts";
import { type Check, healthOf, type Instance, type Node, notesOf } from "../catalog/model.ts";
import { checkRunApiPath } from "../catalog/owner.ts";
import { isRecovering, type RunResult, runCheckCommand } from "../catalog/repairs.tsx";
import { Button, CommandButton, copyText, HealthIcon, notify } from "../parts/parts.ts";
import { t } from "./messages.ts";

/** The answer of check/runs/ID. */
interface Runs extends RunResult {
  readonly NextRun: string | null;
  readonly Definition: Readonly<Record<"Type" | "Target" | "Method" | "Interval" | "Timeout" | "TTL", string>> & {
    readonly FailuresBeforeCritical: number;
    readonly HiddenFields?: readonly string[];
  };
}

/**
 * `polls` allows polling the agent that runs the check. A passing check is one line, unless `whole`
 * is set.
 */
export function CheckCard(props: { check: Check; instance: Instance; polls: boolean; whole: boolean }) {
  const { check, instance, polls, whole } = props;
  const { node } = instance;
  const ofSidecar = instance.sidecars.some(({ record }) => record.ID === check.ServiceID);
  const health = healthOf(check);
  const brief = health === "ok" && !whole;
  const runs = useLive<Runs>(polls && !brief ? checkRunApiPath("runs", node, check) : undefined).data;
  // The output of a built-in check tells its kind, but that of a plugin may be a single word.
  const hasPluginType = check.Type && !reservedCheckTypes.includes(check.Type);
  const title = (
    <>
      <HealthIcon health={health} spoken />
      <h2 class="h3 whole">{displayName(check.Name)}</h2>
      {hasPluginType && <span class="tag">{check.Type}</span>}
      {ofSidecar && <span class="tag">{common.sidecar}</span>}
    </>
  );
  if (brief)
    return (
      <div class="check">
        <div class="row">
          {title}
          <span class="faint small cut mono">{check.Output}</span>
        </div>
      </div>
    );
  // Older agents send the output of a check that fails from its start to the catalog late.
  const output = check.Output || runs?.Output || "";
  const [first, ...rest] = output.replace(/^(HTTP .*?) Output: /, "$1\n").split("\n");
  return (
    <div class={`check ${health}`}>
      <div class="row wrap">
        {title}
        <span class="faint small">{runs?.FailuresInARow ? t.inARow(runs.FailuresInARow) : ""}</span>
        <span class="grow" />
        {health !== "ok" && (
          <CommandButton class="tiny" busy={common.running} command={runCheckCommand(node, check)}>
            {common.runNow}
          </CommandButton>
        )}
        {runs?.Definition.Type === "http" && (
          <Button class="tiny" icon="copy" onClick={() => copyAsCurl(runs, node)}>
            curl
          </Button>
        )}
      </div>
      {runs && isRecovering(runs) && <p class="small">{common.recovering(runs.SuccessesMissing)}</p>}
      {output && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
        <pre class="term" tabIndex={0}>
          {health === "ok" ? first : <b>{first}</b>}
          {["", ...rest].join("\n")}
        </pre>
      )}
      {!output && awaitsFirstResult(check) && <p class="small dim">{t.noResult}</p>}
      {notesOf(check) && <p class="small dim">{check.Notes}</p>}
      {runs && <Schedule {...runs} />}
    </div>
  );
}

function curlOf({ Definition: { Method, Target, HiddenFields = [] } }: Runs): string {
  const words = ["curl", "-i"];
  // With "-X HEAD", curl would wait for a body.
  if (Method === "HEAD") words.push("--head");
  else if (Method !== "GET") words.push("-X", Method);
  if (!HiddenFields.includes("DisableRedirects")) words.push("-L");
  if (HiddenFields.includes("TLSSkipVerify")) words.push("-k");
  return [...words, "--url", Target].map(shellQuote).join(" ");
}

async function copyAsCurl(runs: Runs, node: Node): Promise<void> {
  await copyText(curlOf(runs));
  const lacking = runs.Definition.HiddenFields?.flatMap((field) => t.secretParts[field] ?? []) ?? [];
  const text = t.copiedFor(displayName(node.name));
  if (lacking.length === 0) notify({ text });
  else notify({ health: "warn", text: text + t.curlLacks(common.list(lacking, 0)), details: curlOf(runs) });
}

/** Puts one of Go's durations into the user's language, without rounding it. */
function spanText(duration: string): string {
  const span = parseDurationMillis(duration);
  if (span % 1000 !== 0) return duration;
  const seconds = span % minute;
  return [span >= minute && hoursAndMinutesText(span - seconds), seconds > 0 && durationText(seconds)].filter(Boolean).join(" ");
}

function Schedule({ NextRun, Definition: { Interval, Timeout, TTL, FailuresBeforeCritical } }: Runs) {
  if (TTL) return <p class="small dim">{t.ttl(spanText(TTL))}</p>;
  return (
    <p class="small dim">
      {t.schedule(spanText(Interval), spanText(Timeout), FailuresBeforeCritical)}
      {NextRun && t.nextRun(durationText(Math.max(1000, Date.parse(NextRun) - now.value)))}
    </p>
  );
}
