/**
 * One of the two agents. It carries out steps, and writes the results as text that can be compared.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { unreachable } from "../../../core/base/errors/errors.ts";
import { noAgentAdvice } from "../../../plugins/cli/api/api.ts";
import { type RunningAgent, run } from "../../support/program.ts";
import { commonSettings } from "../../support/since-1.8.ts";
import { waitLimit } from "../../support/wait-limit.ts";
import type { Act, Step } from "./steps.ts";
import { exchange, parseReply, type Reply, request } from "./wire.ts";

/** Least time between sending a request and the next step, in milliseconds. */
const leadMin = 20;
/** Steps that take longer than this are reported, in milliseconds. */
const slowMin = 3000;
/**
 * How long to listen to a connection that should have been closed after its last data, in
 * milliseconds.
 */
const openMax = 2000;

const originOfSetting = /^\S+ is set at \S+:\d+:\d+\n/gm;

/**
 * After its start, the real agent compares itself with the catalog twice: at once, and up to three
 * seconds after a leader has appeared. The second time it writes some services again, which moves
 * their indexes, so the steps must come after that.
 */
export const secondSync = /(?:(?:failed to sync remote state|Node info in sync)[\s\S]*){2}/;

/** Only Proconsul has these tags and this row of its statistics (tests/interop/README.md). */
const ownRelease =
  /(?:\n *)?"proconsul(?:_start|_warnings)?": ?"[^"]*",|proconsul(?:_start|_warnings)?=[^,]*,|\tproconsul(?: = .*)?\n/g;

export class Side {
  readonly agent: RunningAgent;
  readonly #consul: string;
  readonly #folder: string;
  readonly #saved = new Map<string, string>();
  readonly #started = new Map<string, Promise<Reply>>();

  /** Commands run in `folder`. */
  constructor(agent: RunningAgent, consul: string, folder: string) {
    this.agent = agent;
    this.#consul = consul;
    this.#folder = folder;
  }

  /**
   * Waits until the catalog contains the agent's own node, with everything that the leader and the
   * agent write. Resolves with the index after that.
   */
  async started(): Promise<number> {
    const read = (target: string) => request(this.agent.ports.http, { method: "GET", target, headers: [], body: undefined });
    const whole = (body: string) => ["lan_ipv4", '"consul"', '"serf_protocol_max"'].every((part) => body.includes(part));
    for (const began = performance.now(); performance.now() - began < waitLimit;) {
      const [node, checks] = await Promise.all([read("/v1/internal/ui/nodes"), read("/v1/health/state/passing")]);
      const indexes = [node, checks].map(({ headers }) => Number(/X-Consul-Index: (\d+)/.exec(headers.join("\n"))?.[1]));
      if (whole(node.body) && checks.body.includes("serfHealth")) return Math.max(...indexes);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    throw new Error(`${this.#consul} does not come to rest`);
  }

  /**
   * Ends the sessions that `consul lock` has left behind. The real command ends its session in the
   * background, and may exit before that. The session then lives until its TTL is over, and later
   * answers would contain it or not by chance. Ours must have ended its session when it exits.
   */
  async endLockSessions(): Promise<void> {
    const send = (method: string, target: string) =>
      request(this.agent.ports.http, { method, target, headers: [], body: undefined });
    const sessions = JSON.parse((await send("GET", "/v1/session/list")).body) as { ID: string; Name: string }[];
    for (const { ID, Name } of sessions) if (Name.startsWith("Consul lock for")) await send("PUT", `/v1/session/destroy/${ID}`);
  }

  async runStep(step: Step): Promise<string> {
    const began = performance.now();
    const text = (await this.#act(step, step.act)).replace(ownRelease, "");
    if (changesAgent(step.act)) await this.#settle();
    const took = performance.now() - began;
    if (took > slowMin) console.log(`${step.at}: ${this.#consul} took ${Math.round(took)} ms`);
    for (const { name, pattern } of step.save) {
      const found = pattern.exec(text);
      if (found === null) return `nothing to save as ${name}\n${text}`;
      this.#saved.set(name, found[1] as string);
    }
    return text;
  }

  #fill(text: string): string {
    return text.replace(/\$([a-z]\w*)/g, (whole, name) => {
      const port = (this.agent.ports as unknown as Record<string, number>)[name];
      return this.#saved.get(name) ?? (port === undefined ? whole : String(port));
    });
  }

  #request(act: Extract<Act, { kind: "http" | "start" }>, target = act.target): Promise<Reply> {
    const headers = act.headers.map((header) => this.#fill(header));
    const body = act.body === undefined ? undefined : this.#fill(act.body);
    return request(this.agent.ports.http, { method: act.method, target: this.#fill(target), headers, body });
  }

  async #act(step: Step, act: Act): Promise<string> {
    switch (act.kind) {
      case "http":
        return write(await (step.until === undefined ? this.#request(act) : this.#until(act, step.until)), step);
      case "start": {
        const started = this.#request(act);
        started.catch(() => undefined);
        this.#started.set(act.name, started);
        // The next step uses another connection and could overtake this request. Give the request a
        // lead.
        await this.agent.request("GET", "/v1/status/leader");
        await new Promise((resolve) => setTimeout(resolve, leadMin));
        return "";
      }
      case "finish": {
        const started = this.#started.get(act.name);
        if (started === undefined) throw new Error(`${step.at}: nothing started as ${act.name}`);
        return write(await started, step);
      }
      case "raw":
        return write(
          parseReply(
            await exchange(this.agent.ports.http, Buffer.from(this.#fill(act.bytes), "latin1"), openMax),
            act.bytes.split(" ")[0] ?? "",
          ),
          step,
        );
      case "dig":
        return writeDig(await this.agent.dig(...act.words.map((word) => this.#fill(word))), step.compare === "counts");
      case "command": {
        const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${this.agent.ports.http}`, ...step.env };
        const words = act.words.map((word) => this.#fill(word));
        const { code, stdout, stderr } = await run(this.#consul, words, { stdin: step.stdin, env, cwd: this.#folder });
        // Only Proconsul adds these lines (tests/interop/README.md). The rest must be equal.
        const errors = stderr.replace(noAgentAdvice, "").replace(originOfSetting, "");
        return writeCommand(step, code, stdout, errors).replaceAll(this.#folder, "<folder>");
      }
      case "file":
        writeFileSync(join(this.#folder, act.name), this.#fill(act.content));
        return "";
      default:
        return unreachable(act);
    }
  }

  /**
   * Waits until the catalog contains everything that the agent was told to register. Agents pass it
   * on after they have answered, in any order, so the indexes of later changes would otherwise be
   * random.
   */
  async #settle(): Promise<void> {
    const { Config } = (await this.agent.json("/v1/agent/self")) as { Config: { NodeName: string } };
    const name = Config.NodeName;
    let told = "";
    let known = "";
    for (const began = performance.now(); performance.now() - began < waitLimit;) {
      const [services, checks, listed, health] = await Promise.all(
        ["/v1/agent/services", "/v1/agent/checks", `/v1/catalog/node-services/${name}`, `/v1/health/node/${name}`].map((path) =>
          this.agent.json(path),
        ),
      );
      const held = [...((listed as { Services: Fields[] | null }).Services ?? []), ...(health as Fields[])];
      const wanted = [...Object.values(services as object), ...Object.values(checks as object)];
      [told, known] = [inOrder(wanted.filter(isOurs)), inOrder(held.filter(isOurs))];
      if (told === known) return;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    console.log(`${this.#consul}: the agent has\n${told}\nthe catalog\n${known}`);
  }

  /**
   * Repeats a request until the body matches. It blocks on the answer's index or, without one, asks
   * at intervals.
   */
  async #until(act: Extract<Act, { kind: "http" }>, wanted: RegExp): Promise<Reply> {
    let last: Reply | undefined;
    let index = "0";
    const plain = act.target + (act.target.includes("?") ? "&" : "?");
    for (const began = performance.now(); performance.now() - began < waitLimit;) {
      last = await this.#request(act, index === "0" ? act.target : `${plain}index=${index}&wait=5s`);
      if (wanted.test(last.body)) return last;
      const found = last.headers.find((header) => header.startsWith("X-Consul-Index: "))?.slice(16);
      if (found === undefined) await new Promise((resolve) => setTimeout(resolve, 50));
      index = found ?? "0";
    }
    throw new Error(`${this.#consul} never answered ${wanted}, at last:\n${last?.body}`);
  }
}

type Fields = Readonly<Record<string, unknown>>;

/** True for an empty value, which the agent and the catalog express differently. */
function isNothing(value: unknown): boolean {
  return value === undefined || value === null || (typeof value === "object" && Object.keys(value).length === 0);
}

/** False for the records that the leader keeps for every server. */
function isOurs(row: Fields): boolean {
  return row["ID"] !== "consul" && row["CheckID"] !== "serfHealth";
}

/** The fields of services and checks that both the agent and the catalog show. */
function inOrder(rows: readonly Fields[]): string {
  const shared = ["ID", "Service", "Tags", "Meta", "Port", "Address", "CheckID", "Name", "Status", "Notes", "ServiceID"];
  return rows
    .map((row) => JSON.stringify(shared.map((field) => (isNothing(row[field]) || row[field] === 0 ? null : row[field]))))
    .sort()
    .join("\n");
}

/** True when the step registers, removes or changes something at the agent. */
function changesAgent(act: Act): boolean {
  if (act.kind === "http") return act.method === "PUT" && /^\/v1\/agent\/(service|check|maintenance|reload)/.test(act.target);
  return act.kind === "command" && ["services", "maint", "reload"].includes(act.words[0] ?? "");
}

function writeCommand({ compare, ignoring }: Step, code: number | null, stdout: string, stderr: string): string {
  if (compare === "head") return `exit ${code}\n${`${stderr}${stdout}`.split("\n", 1)[0]}`;
  const lines = stdout.split("\n").map((line) => (compare === "keys" ? line.replace(/ = .*/, "") : line));
  if (compare === "unordered") lines.sort();
  const shown = lines.filter((line) => !ignoring.includes(line.trim())).join("\n");
  return `exit ${code}\n${shown.replace(/^[A-Za-z0-9+/]{43}=$/m, "<key>")}--- stderr\n${stderr}`;
}

function write({ status, headers, body }: Reply, step: Step): string {
  const shown = headers.filter((header) => !step.ignoring.includes(header.slice(0, header.indexOf(":"))));
  return `${status}\n${shown.join("\n")}\n\n${writeBody(body, step)}`;
}

/** Leaves JSON as it was sent, unless the step ignores a part of it. */
function writeBody(body: string, { ignoring, compare }: Step): string {
  if (ignoring.length === 0 && compare === "exact") return body;
  let value: unknown;
  try {
    value = JSON.parse(body);
  } catch {
    return body;
  }
  const { DebugConfig } = Object(value);
  if (DebugConfig !== undefined) value = { ...Object(value), DebugConfig: commonSettings(DebugConfig) };
  for (const path of ignoring) value = without(value, path.split("."));
  if (compare === "shape") value = shapeOf(value);
  if (compare === "unordered") value = sorted(value);
  return JSON.stringify(value, undefined, 1);
}

function without(value: unknown, [name, ...rest]: readonly string[]): unknown {
  if (Array.isArray(value)) return value.map((item) => without(item, [name as string, ...rest]));
  if (value === null || typeof value !== "object" || name === undefined) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, item]) => {
      if (key !== name && name !== "*") return [[key, item]];
      return rest.length === 0 ? [] : [[key, without(item, rest)]];
    }),
  );
}

function shapeOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.slice(0, 1).map(shapeOf);
  if (value === null || typeof value !== "object") return value === null ? null : typeof value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, shapeOf(item)]));
}

function sorted(value: unknown): unknown {
  if (Array.isArray(value)) {
    // Values that differ between the agents must not affect the order.
    const words = (item: unknown) => JSON.stringify(item).replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|Index":\d+/g, "");
    const age = (item: unknown) => Number(/"CreateIndex":(\d+)/.exec(JSON.stringify(item))?.[1] ?? 0);
    const items = value.map(sorted).map((item) => ({ item, words: words(item), age: age(item) }));
    return items.sort((a, b) => (a.words < b.words ? -1 : a.words > b.words ? 1 : a.age - b.age)).map(({ item }) => item);
  }
  if (value === null || typeof value !== "object") return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, sorted(item)]));
}

/**
 * Response code, flags, EDNS and sections of dig's report. Records are sorted, and SOA serials are
 * left out.
 */
function writeDig(report: string, counts: boolean): string {
  const lines: string[] = [];
  let section: string[] = [];
  const close = () => {
    if (counts) section = [...new Set(section)].map((kind) => `${section.filter((line) => line === kind).length} × ${kind}`);
    lines.push(...section.sort());
    section = [];
  };
  for (const line of report.split("\n")) {
    if (/^; <<>>|^;; (Query time|SERVER|WHEN|global options|Got answer|WARNING)|^$|\(1 server found\)|COOKIE/.test(line))
      continue;
    if (line.startsWith(";")) {
      close();
      if (counts && line.startsWith(";; MSG SIZE")) continue;
      lines.push(line.replace(/, id: \d+/, ""));
    } else {
      const [name, ttl, type, kind, ...data] = line.split(/\s+/);
      if (counts) section.push(`${ttl} ${type} ${kind}`);
      else
        section.push(
          [name, ttl, type, kind, ...data.map((word, at) => (kind === "SOA" && at === 2 ? "<serial>" : word))].join(" "),
        );
    }
  }
  close();
  return lines.join("\n");
}
