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
  /** Consul's Go client always does. */
  readonly acceptsGzip?: boolean;
}

async function output(command: string, args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run(command, args);
  if (code !== 0) throw new Error(`${command} ended with code ${code}: ${stderr}${stdout}`);
  return stdout;
}

/** Rejects if any request fails, because a rate that includes failures cannot be compared. */
export async function load(requests: Requests): Promise<LoadResult> {
  const { port, send, connections = 64, seconds, token, acceptsGzip = false } = requests;
  const url = `http://127.0.0.1:${port}${send.startsWith("/") ? send : ""}`;
  const script = join(root, "tests/bench/side-by-side/requests.lua");
  const how = ["--threads=1", `--connections=${connections}`, `--duration=${seconds}s`, "--timeout=10s", `--script=${script}`];
  if (token !== undefined) how.push(`--header=X-Consul-Token: ${token}`);
  if (acceptsGzip) how.push("--header=Accept-Encoding: gzip");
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
/**
 * dnsperf sleeps for 100 ms whenever it has replaced all the connections at which it waits. With 8
 * connections, that leaves a quick server idle for most of the time.
 */
const socketsByTransport = { udp: 8, tcp: 32 };
/**
 * The share of questions that may be lost. UDP can lose packets when the machine stalls for a
 * moment.
 */
const lostShareMax = 0.01;

export interface DnsLoadOptions {
  /** Default: "udp". */
  readonly transport?: "udp" | "tcp";
  /** The right response code. Default: "NOERROR". */
  readonly rcode?: "NOERROR" | "NXDOMAIN";
}

/** Asks the same query repeatedly, and returns the number of answers per second. */
export async function dnsThroughput(port: number, query: string, seconds: number, options: DnsLoadOptions = {}): Promise<number> {
  await dnsperf(port, query, warmUpSeconds, options);
  return (await dnsLoad(port, query, seconds, options)).perSecond;
}

function dnsperf(port: number, query: string, seconds: number, { transport = "udp" }: DnsLoadOptions): Promise<string> {
  const file = join(temporaryFolder(), "questions");
  writeFileSync(file, `${query}\n`);
  const sockets = String(socketsByTransport[transport]);
  const how = ["-s", "127.0.0.1", "-p", String(port), "-d", file, "-c", sockets, "-q", String(outstandingMax)];
  // Consul closes a connection after 128 questions, and further ones would be lost.
  if (transport === "tcp") how.push("-O", "num-queries-per-conn=100");
  return output("dnsperf", [...how, "-m", transport, "-l", String(seconds)]);
}

/** Like {@link dnsThroughput}, without warming up. */
export async function dnsLoad(port: number, query: string, seconds: number, options: DnsLoadOptions = {}) {
  const said = await dnsperf(port, query, seconds, options);
  const number = (pattern: RegExp): number => Number(pattern.exec(said)?.[1]);
  const sent = number(/Queries sent:\s+(\d+)/);
  const right = number(new RegExp(`Response codes:.*${options.rcode ?? "NOERROR"} (\\d+)`));
  if (!(right >= sent * (1 - lostShareMax))) throw new Error(`${query}: ${sent} questions, ${right} answers`);
  return { count: right, perSecond: number(/Queries per second:\s+([\d.]+)/) };
}
