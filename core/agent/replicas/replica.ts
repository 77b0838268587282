/** A replica in its thread: the reading part of an agent, and its messages to the main thread. */
import type { Permission } from "../../acl/access.ts";
import type { ReadingAgent } from "../../api/replicas.ts";
import type { AgentConfig } from "../../config/config.ts";
import { pause } from "../../ports/clock.ts";
import type { Runtime } from "../../ports/mod.ts";
import { Head } from "../../threads/head.ts";
import type { Link } from "../../threads/link.ts";
import { SharedMemos } from "../../threads/shared-memos.ts";
import { SharedRateLimit } from "../../threads/shared-rate-limit.ts";
import { CancelSource } from "../../time/cancel-source.ts";
import { type Policy, policyOf } from "../../tls/policy.ts";
import type { Millis } from "../../types/ids.ts";
import type { Memos } from "../../types/memos.ts";
import { sameData } from "../../types/same.ts";
import { agentAcl } from "../guard/acl.ts";
import { withDefaultToken } from "../guard/token-store.ts";
import { LimitedStore } from "../limited-store.ts";
import { secretToSend } from "../tokens.ts";
import { Copy } from "./copy.ts";
import { Hashes } from "./hashes.ts";
import { MainTime } from "./main-time.ts";
import { ReplicaStore } from "./store.ts";
import { type Edition, type Progress, toMain, toReplica, type Welcome } from "./topics.ts";

const beatPeriod: Millis = 1000;

export interface Replica {
  readonly agent: ReadingAgent;
  readonly memos: Memos;
  /** False while requests must go to the main thread. Ask after the request has arrived. */
  isServing(): boolean;
  stop(): void;
}

/**
 * Call this in the turn that makes the link. Resolves with the first settings, before the catalog
 * is loaded. Rejects with `closed` if the link closes before.
 */
export async function openReplica(runtime: Runtime, link: Link): Promise<Replica> {
  const mainTime = new MainTime(runtime.clock, link);
  let open: OpenReplica | undefined;
  const opening = Promise.all([mainTime.call(toMain.hello, undefined), link.call(toMain.settings, undefined)]).then(
    ([welcome, settings]) => {
      open = new OpenReplica({ ...welcome, runtime, link, mainTime }, settings);
      return open;
    },
  );
  link.serve(toReplica.wake, () => open?.copy.wake());
  link.serve(toReplica.quiesce, () => open?.store.shared.stop());
  link.serve(toReplica.report, async ({ withHash }) => (await opening).report(withHash));
  link.serve(toReplica.settingsChanged, async () => (await opening).adopt(await link.call(toMain.settings, undefined)));
  return (await opening).start();
}

interface Given extends Welcome {
  readonly runtime: Runtime;
  readonly link: Link;
  readonly mainTime: MainTime;
}

class OpenReplica {
  readonly copy: Copy;
  readonly store: ReplicaStore;
  readonly #given: Given;
  readonly #head: Head;
  readonly #hashes: Hashes;
  readonly #memos: Memos;
  readonly #stopped = new CancelSource();
  #settings: Edition;
  #policy: Policy;

  constructor(given: Given, settings: Edition) {
    const { runtime, link, mainTime, memory } = given;
    const logger = runtime.logger.child("agent");
    // The link's bound drops denials that come faster than the main thread notes them.
    const note = (accessor: string, permission: Permission) =>
      void link.call(toMain.denied, { accessor, permission }).catch(() => undefined);
    this.#given = given;
    this.#settings = settings;
    this.#policy = policyOf(settings.tls);
    this.#head = new Head(memory.head);
    this.#memos = new SharedMemos(memory.memos, runtime.crypto);
    this.copy = new Copy({ ...runtime, ...given, logger, stopped: this.#stopped, onLoaded: () => void this.#beat() });
    this.#hashes = new Hashes(this.copy.catalog, runtime.clock);
    this.store = new ReplicaStore({
      ...runtime,
      config: settings.config,
      mainTime,
      head: this.#head,
      copy: this.copy,
      denials: { note },
      memos: this.#memos,
    });
  }

  start(): Replica {
    const stop = (): void => {
      this.#stopped.abort();
      this.store.shared.stop();
    };
    this.#given.link.closed.addEventListener("abort", stop);
    this.copy.start();
    void this.#keepBeating();
    return {
      agent: this.#agent(),
      memos: this.#memos,
      isServing: () => this.#isServing(),
      stop,
    };
  }

  /** An unchanged configuration or policy stays the same object, because their users compare it. */
  adopt(settings: Edition): void {
    const { config, tls } = this.#settings;
    this.#settings = sameData(config, settings.config) ? { ...settings, config } : settings;
    if (!sameData(tls, settings.tls)) this.#policy = policyOf(settings.tls);
  }

  async report(withHash: boolean): Promise<Progress> {
    return { ...this.#progress(), ...(withHash && (await this.#hashes.take())) };
  }

  #progress(): Progress {
    const { copy, store } = this;
    copy.catchUp();
    return {
      state: this.#isServing() ? "serving" : "loading",
      loads: copy.loads,
      reads: store.reads,
      index: copy.catalog.lastIndex,
    };
  }

  #isServing(): boolean {
    return (
      this.copy.isLoaded && this.#head.edition === this.#settings.edition && this.store.knowsTokens() && !this.#stopped.aborted
    );
  }

  #agent(): ReadingAgent {
    const { runtime, mainTime, memory } = this.#given;
    const { config, nodeId } = this.#settings;
    const currentConfig = (): AgentConfig => this.#settings.config;
    const tokens: ReadingAgent["tokens"] = {
      get: (kind) => this.#settings.tokens[kind],
      toSend: (given) => secretToSend(tokens, config.acl, given),
    };
    const store = config.acl.isEnabled ? withDefaultToken(this.store, tokens) : this.store;
    const mainClock = { monotonic: () => mainTime.now() };
    return {
      get config() {
        return currentConfig();
      },
      nodeId,
      version: config.reportedVersion,
      tokens,
      tls: { serving: (surface) => this.#policy.serving[surface] },
      acl: config.acl.isEnabled ? agentAcl(this.store.acl, { ...runtime, config, tokens }) : this.store.acl,
      store: new LimitedStore(
        store,
        mainClock,
        () => currentConfig().limits,
        runtime.metrics,
        new SharedRateLimit(memory.rateLimit),
      ),
    };
  }

  async #keepBeating(): Promise<void> {
    const { clock, metrics } = this.#given.runtime;
    const blocking = metrics.gauge("rpc.queries_blocking");
    while (!this.#stopped.aborted) {
      blocking.set(this.store.shared.counts.waiters);
      await this.#beat();
      await pause(clock, beatPeriod, this.#stopped);
    }
  }

  async #beat(): Promise<void> {
    await this.#given.mainTime.call(toMain.beat, this.#progress()).catch(() => undefined); // the link has closed
  }
}
