/**
 * Generates load: HTTP requests with wrk, and DNS queries with dnsperf. These programs need less
 * CPU time than the servers that they measure.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root, run, temporaryFolder } from "../../support/program.ts";

/** How long the load runs before a measurement. */
const warmUpSeconds = 2;

export interface LoadResult {
  readonly perSecond: number;
  readonly requests: number;
  /** Percentiles of the latency, in milliseconds. */
  readonly p50: number;
  readonly p99: number;
}

export interface Requests {
  readonly port: number;
  /** A kind of request that `requests.lua` generates, or a path to read. */
  readonly send: "get" | "put" | "register" | `/${string}`;
  /** Each connection sends one request after the other. Default: 64. */
  readonly connections?: number;
  readonly seconds: number;
  readonly token?: string;
}

async function output(command: string, args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run(command, args);
  if (code !== 0) throw new Error(`${command} ended with code ${code}: ${stderr}${stdout}`);
  return stdout;
}

/** Rejects if any request fails, because a rate that includes failures cannot be compared. */
export async function load(requests: Requests): Promise<LoadResult> {
  const { port, send, connections = 64, seconds, token } = requests;
  const url = `http://127.0.0.1:${port}${send.startsWith("/") ? send : ""}`;
  const script = join(root, "tests/bench/side-by-side/requests.lua");
  const how = ["--threads=1", `--connections=${connections}`, `--duration=${seconds}s`, "--timeout=10s", `--script=${script}`];
  if (token !== undefined) how.push(`--header=X-Consul-Token: ${token}`);
  const said = await output("wrk", [...how, url, "--", send]);
  const { failed, ...result } = JSON.parse(said.trim().split("\n").at(-1) as string) as LoadResult & { readonly failed: number };
  if (failed > 0) throw new Error(`${failed} requests failed (${send}), ${result.requests} were answered`);
  return result;
}

/**
 * Runs load before the first measurement of its kind, because JavaScript engines compile code only
 * after it has run often.
 */
export async function warmUp(requests: Omit<Requests, "seconds">): Promise<void> {
  await load({ ...requests, seconds: warmUpSeconds });
}

/** Fewer than fit into the buffer of a socket. */
const outstandingMax = 200;
const sockets = 8;
/**
 * The share of questions that may be lost. UDP can lose packets when the machine stalls for a
 * moment.
 */
const lostShareMax = 0.01;

/** Sends the same query repeatedly over UDP, and returns the number of responses. */
export async function dnsLoad(port: number, query: string, seconds: number): Promise<number> {
  const file = join(temporaryFolder(), "questions");
  writeFileSync(file, `${query}\n`);
  const how = ["-s", "127.0.0.1", "-p", port, "-d", file, "-c", sockets, "-q", outstandingMax, "-l", seconds];
  const said = await output("dnsperf", how.map(String));

  const number = (pattern: RegExp): number => Number(pattern.exec(said)?.[1]);
  const sent = number(/Queries sent:\s+(\d+)/);
  const right = number(/Response codes:.*NOERROR (\d+)/);
  if (!(right >= sent * (1 - lostShareMax))) throw new Error(`${query}: ${sent} questions, ${right} answers`);
  return right;
}
