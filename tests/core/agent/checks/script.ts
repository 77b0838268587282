/**
 * Reads tests/cases/checks/*.txt, which test checks in virtual time. A block has commands, "----",
 * and the machine's output.
 *
 *   add ID http|tcp|script|ttl|alias|grpc|udp|h2ping|os_service
 *       [every=10s] [timeout=…] [ttl=…] [service=…] [reap=…] [successes=N] [warnings=N] [failures=N]
 *   reload ID …                     the same for a check whose definition in a file has changed
 *   remove ID
 *   finish ID STATUS [OUTPUT…]      the current run ends; "finish! …" with a result that holds at once
 *   excuse ID                       this machine had nothing to spare for the current run
 *   update ID STATUS [OUTPUT…]      of a TTL check
 *   changed                         a local check or service changed
 *   pass DURATION                   time goes by
 *
 * There is no randomness in these tests: a check first runs half an interval after it was added.
 */

import { ChecksMachine, type ChecksMachineInput } from "../../../../core/agent/checks/checks.ts";
import { planCheck } from "../../../../core/agent/checks/plan.ts";
import { PluginCheckTypes } from "../../../../core/agent/checks/plugin-types.ts";
import { checkDefinition } from "../../../../core/config/definitions/defaults.ts";
import type { CheckDefinition } from "../../../../core/config/definitions/definitions.ts";
import { formatDuration, parseDuration } from "../../../../core/formats/go/duration.ts";
import type { CheckStatus } from "../../../../core/state/catalog/model/records.ts";
import { stepTrapped } from "../../../support/harness.ts";
import { constantRandom } from "../../../support/virtual-clock.ts";

export class CheckScript {
  readonly #machine = new ChecksMachine(constantRandom(0.5));
  readonly #runs = new Map<string, number>();
  #now = 0;
  #printed: string[] = [];

  run(commands: readonly string[]): string[] {
    this.#printed = [];
    for (const line of commands) this.#command(line);
    return this.#printed;
  }

  #command(line: string): void {
    const [command = "", id = "", word = "", ...rest] = line.split(" ");
    const output = rest.join(" ");
    switch (command) {
      case "add":
      case "reload": {
        const plan = planCheck(definitionOf(id, word, rest));
        if (plan === undefined) throw new Error(`no trigger: ${line}`);
        this.#step({ kind: command === "add" ? "add" : "update", plan });
        break;
      }
      case "remove":
        this.#step({ kind: "remove", id });
        break;
      case "finish":
      case "finish!": {
        const outcome = { status: word as CheckStatus, output, certain: command === "finish!" };
        this.#step({ kind: "finished", run: this.#runs.get(id) ?? 0, outcome });
        break;
      }
      case "excuse": {
        const outcome = { status: "critical", output: "too many open files", certain: true, isExcused: true } as const;
        this.#step({ kind: "finished", run: this.#runs.get(id) ?? 0, outcome });
        break;
      }
      case "update":
        this.#step({ kind: "ttlUpdate", id, status: word as CheckStatus, output });
        break;
      case "changed":
        this.#step({ kind: "localChanged" });
        break;
      case "pass":
        this.#pass(duration(id));
        break;
      default:
        throw new Error(`unknown command: ${line}`);
    }
  }

  #pass(time: number): void {
    const until = this.#now + time;
    while (this.#machine.wakeAt <= until) {
      this.#now = Math.max(this.#now, this.#machine.wakeAt);
      this.#step({ kind: "wake" });
    }
    this.#now = until;
  }

  #step(input: ChecksMachineInput): void {
    stepTrapped(this.#machine, this.#now, input);
    const say = (what: string): void => {
      this.#printed.push(`${formatDuration(this.#now)} ${what}`);
    };
    for (const { id, status, output } of this.#machine.takeResults()) say(`${id} is ${status}: ${output}`);
    for (const { serviceId, checkId } of this.#machine.takeReaps()) say(`reap ${serviceId} for ${checkId}`);
    for (const { run, id, kind, timeout } of this.#machine.takeRuns()) {
      this.#runs.set(id, run);
      say(`run ${kind} ${id}${kind === "alias" ? "" : ` within ${formatDuration(timeout)}`}`);
    }
  }
}

function duration(text: string): number {
  const parsed = parseDuration(text);
  if (parsed.kind === "invalid") throw new Error(parsed.error);
  return parsed.millis;
}

export const noCheck: CheckDefinition = checkDefinition({});

const triggers: Readonly<Record<string, Partial<CheckDefinition>>> = {
  http: { http: "http://127.0.0.1/" },
  tcp: { tcp: "127.0.0.1:80" },
  script: { args: ["check"] },
  alias: { aliasService: "other" },
  ttl: {},
  grpc: { grpc: "127.0.0.1:80" },
  udp: { udp: "127.0.0.1:80" },
  h2ping: { h2ping: "127.0.0.1:80" },
  os_service: { osService: "cron" },
};

function definitionOf(id: string, kind: string, options: readonly string[]): CheckDefinition {
  const given = Object.fromEntries(options.map((option) => option.split("=") as [string, string]));
  const time = (key: string): number => (given[key] === undefined ? 0 : duration(given[key]));
  return {
    ...noCheck,
    ...triggers[kind],
    id,
    interval: time("every"),
    timeout: time("timeout"),
    ttl: time("ttl"),
    serviceId: given["service"] ?? "",
    deregisterCriticalServiceAfter: time("reap"),
    successBeforePassing: Number(given["successes"] ?? 0),
    failuresBeforeWarning: Number(given["warnings"] ?? 0),
    failuresBeforeCritical: Number(given["failures"] ?? 0),
  };
}

export const noPluginTypes = new PluginCheckTypes({ types: () => [], allowedRemotely: [] });
