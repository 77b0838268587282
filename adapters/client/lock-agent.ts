/** Sends the requests of the lock protocol (core/client/lock) through the client's transport. */

import type { LockAgent, LockEntry, LockRequest, LockResponse, RequestLimits } from "../../core/client/lock/agent.ts";
import { parseWithExactFlags } from "../../core/formats/http-api/kv-flags.ts";
import { runDetached } from "./context.ts";
import { entryOf, type RawKvPair } from "./entry.ts";
import { ConsulError, isTemporary } from "./errors.ts";
import type { ApiRequest } from "./exchange.ts";
import { pathTo } from "./paths.ts";
import { sendTransaction } from "./transaction.ts";
import type { Transport } from "./transport.ts";
import { pause, whenAborted } from "./waiting.ts";

/** The least time between two blocking queries, so that a busy key does not make a busy loop. */
const intervalMin = 50;

const clock: LockAgent["clock"] = {
  monotonic: () => performance.now(),
  after(delay, fire) {
    const timer = setTimeout(fire, Math.max(delay, 0));
    return { cancel: () => clearTimeout(timer) };
  },
};

export function createLockAgent(transport: Transport): LockAgent {
  let nextBlockingQuery = 0;

  async function send(request: LockRequest, signal: AbortSignal): Promise<LockResponse> {
    const { method, route, name, query = {}, body, timeout = transport.timeout, isLong } = request;
    if (query["index"]) {
      const delay = nextBlockingQuery - clock.monotonic();
      if (delay > 0) await pause(delay, signal);
      nextBlockingQuery = clock.monotonic() + intervalMin;
    }

    const path = pathTo(route, name);
    const options: ApiRequest = { method, query, body, timeout, signal, parse: parseWithExactFlags };
    const sendTo = (address: string) => transport.sendTo(address, path, options);
    // A long query goes to the agent that is in use, and its failure does not replace that agent.
    const response = await (isLong ? transport.failOver(async (address) => address).then(sendTo) : transport.failOver(sendTo));
    return { body: response.body, index: response.index ?? "", fenceOffset: response.fenceOffset ?? 0 };
  }

  return {
    clock,
    send: (request) => start(request, (signal) => send(request, signal)),
    async transact(operations, request) {
      const { query = {}, timeout = transport.timeout } = request;
      const options = { query, timeout, repeatable: true, parse: parseWithExactFlags };
      const { Results, Errors } = await start(request, (signal) =>
        sendTransaction(transport, operations as Parameters<typeof sendTransaction>[1], { ...options, signal }),
      );
      return {
        entries: (Results ?? []).map(({ KV }) => lockEntryOf(KV)),
        errors: new Map((Errors ?? []).map(({ OpIndex, What }) => [OpIndex, What])),
      };
    },
    entriesOf: (rows = []) => (rows as RawKvPair[]).map(lockEntryOf),
    refusal: ({ explanation, isDenial }) =>
      isDenial ? new ConsulError("permission-denied", explanation, { status: 403 }) : new ConsulError("bad-request", explanation),
    isTemporary,
    isRateLimited: (error) => error instanceof ConsulError && error.agentStatus === 429,
    isTimeout: (error) => error instanceof ConsulError && `${error.cause}`.includes("no answer in"),
    isDenied: (error) => error instanceof ConsulError && error.agentStatus === 403,
    report: transport.report,
  };
}

function lockEntryOf(row: RawKvPair): LockEntry {
  return { ...entryOf(row), lockIndex: row.LockIndex ?? 0 };
}

function start<Result>({ cancel, isBackground }: RequestLimits, work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
  const controller = new AbortController();
  const detach = cancel && whenAborted(cancel, () => controller.abort());
  const run = () => work(controller.signal).finally(detach);
  return isBackground ? runDetached(run) : run();
}
