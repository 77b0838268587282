/**
 * Answers that keep themselves up to date. Components that ask the same question share one blocking
 * query. Reads are `stale`, so that they go on without a leader.
 */
import { effect, type Signal, signal, untracked } from "@preact/signals";
import { useLayoutEffect } from "preact/hooks";
import { agentLost, retryDelay, scope } from "./agent.ts";
import { type ApiError, request, statusOf } from "./api.ts";
import { tabInFront, tabVisible, takeConnection } from "./connections.ts";
import { optionsKey } from "./options-key.ts";
import { type Query, queryText } from "./router.ts";
import { settings } from "./settings.ts";
import { pause } from "./time.ts";

export interface Live<Data> {
  /** Undefined while loading, and null for 404. It stays when a later request fails. */
  readonly data?: Data | null | undefined;
  readonly error?: ApiError;
  /** True if the agent says that ACLs have hidden a part of the answer. */
  readonly filtered?: boolean;
}

interface LiveOptions<Data> {
  readonly query?: Query;
  /** Polls at this interval in milliseconds, for an endpoint that cannot block. */
  readonly every?: number;
  /** The least milliseconds before the next request, for answers that cost the agent much. */
  readonly restAfter?: (data: NoInfer<Data>) => number;
  /** Statuses besides 2xx whose body is the answer. */
  readonly accept?: readonly number[];
  /** Replaces JSON parsing. Each function is its own question: define it outside components. */
  readonly read?: (response: Response, before: Data | undefined) => Promise<Data>;
}

interface Question<Data> extends LiveOptions<Data> {
  readonly path: string;
  readonly answer: Signal<Live<Data>>;
  index: string | undefined;
  users: number;
  stop?: () => void;
}

const gatherTime = 250;
const pollInterval = 2000;
/** Shorter than the 60 s after which common proxies give up. */
const wait = "50s";
const answerTimeMax = 70_000;
/** After a large answer, the page rests this many times as long as it took to read it. */
const restFactor = 4;

const questions = new Map<string, unknown>();
const refreshes = signal(0);

/** Asks every question again now. A write calls it, since polled and paused answers would lag. */
export function refresh(): void {
  refreshes.value++;
}

/** Reads the answers of a path again even if they are unchanged, because their meaning has aged. */
export function reread(path: string): void {
  for (const question of questions.values() as Iterable<Question<unknown>>)
    if (question.path === path) question.index = undefined;
  refresh();
}

/** Asks nothing while `path` is undefined. */
export function useLive<Data>(path: string | undefined, options: LiveOptions<Data> = {}): Live<Data> {
  const { query = {}, every, accept, read } = options;
  const key = `${scope.value} ${path}${queryText(query)} ${optionsKey({ every, accept, read })}`;
  if (path !== undefined && !questions.has(key)) questions.set(key, { ...options, path, answer: signal({}), users: 0 });
  const question = questions.get(key) as Question<Data> | undefined;
  useLayoutEffect(() => {
    if (question === undefined) return;
    question.users++;
    question.stop ??= keepAsking(question);
    // The next page often asks the same, so the question outlives its last user by a moment.
    return () =>
      void setTimeout(() => {
        if (--question.users > 0) return;
        question.stop?.();
        questions.delete(key);
      });
  }, [question]);
  return question?.answer.value ?? {};
}

function keepAsking<Data>(question: Question<Data>): () => void {
  const asked = scope.peek();
  return effect(() => {
    void [refreshes.value, tabInFront.value, settings.live.value];
    const stop = new AbortController();
    if (tabVisible.value && !agentLost.value && scope.value === asked) untracked(() => void follow(question, stop.signal));
    return () => stop.abort();
  });
}

async function follow<Data>(question: Question<Data>, stop: AbortSignal): Promise<void> {
  const { answer } = question;
  let giveBack: (() => void) | undefined;
  for (let failures = 0; !stop.aborted; ) {
    try {
      const readingTime = await ask(question, giveBack !== undefined, stop);
      failures = 0;
      if (!settings.live.value) break;
      if (question.index !== undefined) giveBack ??= takeConnection();
      const interval = giveBack && question.index ? gatherTime : (question.every ?? pollInterval);
      const rest = (answer.value.data && question.restAfter?.(answer.value.data)) || 0;
      await pause(Math.max(interval - readingTime, rest, readingTime * restFactor), stop);
    } catch (error) {
      if (stop.aborted) break;
      // The agent may come back with another state, in which the index means nothing.
      question.index = undefined;
      answer.value = { data: statusOf(error) === 403 ? undefined : answer.value.data, error: error as ApiError };
      await pause(retryDelay(failures++), stop);
    }
  }
  giveBack?.();
}

/** Returns the milliseconds that reading the answer took. */
async function ask<Data>(question: Question<Data>, blocks: boolean, stop: AbortSignal): Promise<number> {
  const { path, index, answer, read = (response) => response.json() } = question;
  const response = await request("GET", path, {
    query: { stale: true, ...question.query, ...(index && { index, wait: blocks ? wait : "1ms" }) },
    accept: [404, ...(question.accept ?? [])],
    signal: AbortSignal.any([stop, AbortSignal.timeout(answerTimeMax)]),
  });
  const begun = performance.now();
  const reached = (question.every === undefined && response.headers.get("X-Consul-Index")) || undefined;
  const absent = response.status === 404;
  if (index !== undefined && reached === index && absent === (answer.value.data === null)) {
    await response.body?.cancel();
    return 0;
  }
  const data = absent ? null : await read(response, index === undefined ? undefined : (answer.value.data ?? undefined));
  stop.throwIfAborted();
  question.index = reached;
  answer.value = { data, filtered: response.headers.get("X-Consul-Results-Filtered-By-ACLs") === "true" };
  return performance.now() - begun;
}
