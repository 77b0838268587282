/**
 * The store as the agent's own HTTP API, DNS and plugins use it.
 *
 * - A request without a token gets the default one. The methods that wait reject with
 *   `permission-denied` for the recovery token, which is never sent.
 * - `limits.rpc_rate` applies. As in Consul, it limits requests to the servers, even on a server.
 * - At a server, `limits.request_limits` applies, too (server/request-limiter.ts).
 * - After a reboot, a new session waits until the old ones have ended (local/reboot.ts).
 */

import { AgentError } from "../base/errors/errors.ts";
import type { WarningSink } from "../base/warnings/warnings.ts";
import type { AgentConfig } from "../config/config.ts";
import type { AgentTokensApi } from "../interfaces/api/acl.ts";
import type {
  BlockingOptions,
  CachedResult,
  Consistency,
  ReadMeta,
  ReadOptions,
  SharedRead,
  StoreApi,
  WriteOptions,
} from "../interfaces/api/store.ts";
import { type AuditContext, auditCommand } from "../interfaces/operations/audit.ts";
import type { Clock } from "../ports/clock.ts";
import type { Counter, Logger, Metrics } from "../ports/telemetry.ts";
import { RateLimit } from "../scheduling/limits/rate-limit.ts";
import { RefusalLog } from "../scheduling/limits/refusal-log.ts";
import type { Command, CommandResult } from "../state/catalog/model/commands.ts";
import type { QueryKind, QueryOf, QueryResults } from "../state/catalog/model/queries.ts";
import type { SessionRecord } from "../state/catalog/model/records.ts";
import { requireValidCommand } from "../state/catalog/model/validate-command.ts";
import type { Reboot } from "./local/reboot.ts";
import type { RequestAdmission } from "./role.ts";

export interface AgentStoreOptions {
  /** The store of the server or client role. */
  readonly store: StoreApi;
  readonly clock: Clock;
  readonly limits: () => AgentConfig["limits"];
  readonly requestLimiter?: RequestAdmission | undefined;
  readonly logger: Pick<Logger, "log">;
  readonly warnings?: WarningSink | undefined;
  readonly metrics: Metrics;
  /** Undefined if no server has ACLs. Tokens are then passed on as they are. */
  readonly tokens?: Pick<AgentTokensApi, "get" | "toSend"> | undefined;
  readonly auditContext: AuditContext;
  readonly reboot?: Pick<Reboot, "admit">;
  /** Called after a session is created, before the result is returned to the caller. */
  readonly onSessionCreated?: () => void;
}

export class AgentStore implements StoreApi {
  readonly #store: StoreApi;
  readonly #tokens: AgentStoreOptions["tokens"];
  readonly #onSessionCreated: AgentStoreOptions["onSessionCreated"];
  readonly #reboot: AgentStoreOptions["reboot"];
  readonly #auditContext: AuditContext;
  readonly #clock: Clock;
  readonly #limits: () => AgentConfig["limits"];
  readonly #limit: RateLimit;
  /** A separate limit, so that a surge of other requests cannot make sessions expire. */
  readonly #renewalLimit: RateLimit;
  readonly #requestLimiter: RequestAdmission | undefined;
  readonly #refusals: RefusalLog;
  readonly #calls: Counter;
  readonly #exceeded: Counter;

  constructor(options: AgentStoreOptions) {
    const { store, clock, limits, requestLimiter, logger, warnings, metrics, tokens, reboot, onSessionCreated } = options;
    this.#onSessionCreated = onSessionCreated;
    this.#store = store;
    this.#tokens = tokens;
    this.#reboot = reboot;
    this.#auditContext = options.auditContext;
    this.#clock = clock;
    this.#limits = limits;
    this.#requestLimiter = requestLimiter;
    this.#refusals = new RefusalLog(clock, logger, warnings);
    this.#calls = metrics.counter("client.rpc");
    this.#exceeded = metrics.counter("client.rpc.exceeded");
    this.#limit = new RateLimit(limits().rpcMaxBurst, clock.monotonic());
    this.#renewalLimit = new RateLimit(limits().rpcMaxBurst, clock.monotonic());
  }

  now(): number {
    return this.#store.now();
  }

  async read<Kind extends QueryKind>(
    query: QueryOf<Kind>,
    options: ReadOptions,
  ): Promise<{ readonly meta: ReadMeta; readonly result: QueryResults[Kind] }> {
    this.#take();
    this.#requestLimiter?.admitQuery(query.kind, options.source);
    return this.#store.read(query, this.#withToken(options));
  }

  /** Not `async`, like {@link write}, because that would cost each request three more promises. */
  readShared<Kind extends QueryKind, Rendered extends object>(
    request: SharedRead<Kind, Rendered>,
    blocking?: BlockingOptions,
  ): Promise<CachedResult<Rendered>> {
    try {
      this.#take();
      this.#requestLimiter?.admitQuery(request.query.kind, blocking?.source ?? request.options.source);
      const options = this.#withToken(request.options);
      return this.#store.readShared(options === request.options ? request : { ...request, options }, blocking);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  sharedNow<Rendered extends object>(key: string, consistency: Consistency, token?: string): CachedResult<Rendered> | undefined {
    const found = this.#isUnlimited() ? this.#store.sharedNow<Rendered>(key, consistency, this.#orDefault(token)) : undefined;
    if (found !== undefined) this.#calls.add(1);
    return found;
  }

  write(command: Command, options: WriteOptions = {}): Promise<CommandResult> {
    try {
      // Validate here, because the ACL layer and the RPC encoders read the command before Raft
      // does.
      requireValidCommand(command);
      this.#take();
      this.#requestLimiter?.admitCommand(command.kind, options.source);
      const sent = this.#withToken(options);
      const written = command.kind === "sessionCreate" ? this.#createSession(command, sent) : this.#store.write(command, sent);
      return auditCommand(this.#auditContext, command, options, written);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #createSession(command: Command & { readonly kind: "sessionCreate" }, options: WriteOptions): Promise<CommandResult> {
    const admitted = this.#reboot?.admit(command.session, options.datacenter);
    if (admitted !== undefined) await admitted;

    const result = await this.#store.write(command, options);
    this.#onSessionCreated?.();
    return result;
  }

  async renewSession(id: string, options: WriteOptions = {}): Promise<SessionRecord | undefined> {
    this.#take(this.#renewalLimit);
    this.#requestLimiter?.admitMethod("Session.Renew", options.source);
    return this.#store.renewSession(id, this.#withToken(options));
  }

  /** Applies the store's rate limit to a call that does not go through the store. */
  async counted<Result>(call: () => Promise<Result>): Promise<Result> {
    this.#take();
    return call();
  }

  /**
   * While a rate limit is set, `sharedNow` returns nothing, so that each request takes the slower
   * path and is counted exactly once.
   */
  #isUnlimited(): boolean {
    return this.#limits().rpcRate === Number.POSITIVE_INFINITY && this.#requestLimiter?.limitsReads !== true;
  }

  #orDefault(token: string | undefined): string | undefined {
    return this.#tokens === undefined ? token : token || this.#tokens.get("default");
  }

  #withToken<Options extends WriteOptions>(options: Options): Options {
    const given = options.token ?? "";
    const token = this.#tokens?.toSend(given) ?? given;
    // Copy `cancel` explicitly, because it may be a getter, which the spread would skip.
    return token === given ? options : { ...options, cancel: options.cancel, token };
  }

  #take(limit = this.#limit): void {
    const { rpcRate, rpcMaxBurst } = this.#limits();
    this.#calls.add(1);
    if (limit.take(this.#clock.monotonic(), rpcRate, rpcMaxBurst)) return;
    this.#exceeded.add(1);
    const message = "Refusing requests beyond this agent's rate limit. Raise limits.rpc_rate or limits.rpc_max_burst";
    this.#refusals.log(message, { rate: rpcRate, burst: rpcMaxBurst }, "limits.rpc_rate");
    throw new AgentError("rate-limited", { message: "RPC rate limit exceeded" });
  }
}
