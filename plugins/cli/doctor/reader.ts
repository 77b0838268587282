/**
 * Reads from the agent for `consul doctor`. A read that is denied or fails becomes a finding, so a
 * check that could not be made never counts as passed.
 */

import { text } from "../../../core/base/bytes.ts";
import { dialPrefix, messageOf, noKnownServersMessage, noLeader } from "../../../core/base/errors/errors.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import { limitReached } from "../../../core/base/warnings/resources.ts";
import type { QueryParameters } from "../../../core/formats/go/url.ts";
import type { HttpClientResponse } from "../../../core/ports/http.ts";
import { CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import { withTimeout } from "../../../core/scheduling/time/with-timeout.ts";
import { isUnknownTokenError, uncheckedTokenPrefix } from "../../../core/state/acl/denial.ts";
import type { AgentWarning } from "../../ui/extension.ts";
import { type Api, isFilteredByAcls, unexpectedResponseError } from "../api/api.ts";
import type { ClientSettings } from "../client-settings.ts";
import type { CliContext } from "../context.ts";
import { formatNames, type Report, sanitizeLongText, sanitizeText } from "./report.ts";

/** Longer than the 7 s for which an agent holds a request while it looks for a leader. */
const requestTimeout: Millis = 15_000;
const responseBytesMax = 256 * 1024 * 1024;
export const warningsPath = "/v1/agent/warnings";
export const memberWarningsPath = "/v1/agent/members/warnings";
const selfPath = "/v1/agent/self";
const leaderPath = "/v1/status/leader";
/** An error with one of these texts says nothing about the request or its token. */
const outageTexts = [uncheckedTokenPrefix, noLeader().message, noKnownServersMessage, dialPrefix];
/** Consul has the same text. */
const connectionLimitText = "too many concurrent connections";
/** Consul lacks these. Every agent has all other paths. */
const optionalPaths = [
  warningsPath,
  memberWarningsPath,
  "/v1/operator/snapshot-schedule",
  "/v1/health/outages",
  "/v1/health/since",
];

/** The parts of /v1/agent/self that are used. Consul 1.12 moved the settings of TLS. */
export interface AgentSelfResponse {
  readonly Config: { readonly NodeName: string; readonly Datacenter: string; readonly Server: boolean };
  readonly Stats: {
    readonly serf_lan?: { readonly encrypted?: string; readonly members?: string };
  };
  readonly DebugConfig: {
    readonly ACLsEnabled?: boolean;
    readonly ACLDefaultPolicy?: string;
    readonly ACLResolverSettings?: { readonly ACLDefaultPolicy?: string };
    readonly DNSAddrs?: readonly string[] | null;
    readonly DNSDomain?: string;
    readonly DNSOnlyPassing?: boolean;
    readonly DevMode?: boolean;
    readonly HTTPAddrs?: readonly string[] | null;
    readonly HTTPSAddrs?: readonly string[] | null;
    readonly SerfBindAddrLAN?: string;
    readonly StaticRuntimeConfig?: { readonly EncryptVerifyIncoming?: boolean };
    readonly VerifyIncoming?: boolean;
    readonly VerifyIncomingRPC?: boolean;
    readonly VerifyOutgoing?: boolean;
    readonly TLS?: { readonly InternalRPC?: { readonly VerifyIncoming?: boolean; readonly VerifyOutgoing?: boolean } };
  };
}

/** The error of a read, by path. */
type Failures = Map<string, string>;

interface ReaderOptions {
  readonly context: CliContext;
  readonly settings: ClientSettings;
  readonly api: Api;
}

export class AgentReader {
  readonly context: CliContext;
  readonly settings: ClientSettings;
  readonly #api: Api;
  readonly #responses = new Map<string, Promise<HttpClientResponse>>();
  readonly #outageFailures: Failures = new Map();
  readonly #denials: Failures = new Map();
  readonly #connectionRefusals: Failures = new Map();
  readonly #otherFailures: Failures = new Map();
  /** The paths whose answers say that ACLs have hidden a part. Consul 1.8 does not tell. */
  readonly filtered = new Set<string>();

  constructor({ context, settings, api }: ReaderOptions) {
    this.context = context;
    this.settings = settings;
    this.#api = api;
  }

  /** Rejects unless an agent answers. */
  async connect(): Promise<void> {
    // Without servers, each of these takes seconds, and the leader may never be known.
    const [warnings, leader] = await Promise.allSettled([this.#sendOnce(warningsPath), this.#sendOnce(leaderPath)]);
    if (warnings.status === "fulfilled" && warnings.value.status === 200 && text(warnings.value.body).startsWith("[")) return;
    if (leader.status === "rejected") throw leader.reason;

    // The status is 500 at a client agent without servers, and 429 at one that has reached a limit.
    const { status, body } = leader.value;
    const isAgent = status === 500 || status === 429 || (status === 200 && /^"[^"]*"\s*$/.test(text(body)));
    if (isAgent) return;

    const isClosedByPlugin = status === 503 && text(body).startsWith('The plugin "');
    if (isClosedByPlugin) throw new Error(`The agent refuses requests. ${sanitizeText(text(body))}`);

    const details = sanitizeText(unexpectedResponseError(leader.value).message);
    throw new Error(`The response is not from a Consul agent. Check -http-addr. ${details}`);
  }

  /** Resolves with any status, and rejects if there is no answer. */
  send(path: string, query: QueryParameters = {}): Promise<HttpClientResponse> {
    const cancel = new CancelSource();
    const sent = this.#api.send({ method: "GET", path, query, cancel, responseBytesMax });
    return withTimeout(this.context.clock, requestTimeout, sent).finally(() => cancel.abort());
  }

  /**
   * Reads JSON once per path, also without a leader. Null if the agent lacks an optional path.
   * Undefined after a failure, which {@link reportFailures} then reports.
   */
  read<Result>(path: string, query: QueryParameters = { stale: "" }): Promise<Result | null | undefined> {
    return this.#read(path, query) as Promise<Result | null | undefined>;
  }

  self(): Promise<AgentSelfResponse | null | undefined> {
    return this.read<AgentSelfResponse>(selfPath);
  }

  /** The address of the leader, or "" if the agent knows none. Undefined after a failure. */
  async leader(): Promise<string | undefined> {
    return (await this.read<string>(leaderPath)) ?? undefined;
  }

  /** The agent's warnings. Empty if it does not report any, or if they cannot be read. */
  async warnings(): Promise<readonly AgentWarning[]> {
    return (await this.read<AgentWarning[]>(warningsPath)) ?? [];
  }

  /** Whether the agent cannot check any token, because it reaches no leader. */
  async cannotCheckToken(): Promise<boolean> {
    await this.warnings();
    return this.filtered.has(warningsPath) || this.#outageFailures.has(warningsPath);
  }

  /** Whether the agent has refused a connection, because this machine has too many. */
  get isAtConnectionLimit(): boolean {
    return this.#connectionRefusals.size > 0;
  }

  /** Whether ACLs deny even the agent's own settings, because the token is missing or unknown. */
  async lacksToken(): Promise<boolean> {
    await this.self();
    const denial = this.#denials.get(selfPath);
    return denial !== undefined && (!this.settings.token || isUnknownTokenError(denial.trim()));
  }

  /** Whether ACLs or the connection limit have refused a read. */
  wasRefused(path: string): boolean {
    return [this.#denials, this.#connectionRefusals].some((failures) => failures.has(path));
  }

  /** Adds one finding for each kind of failure. Call it after all checks. */
  reportFailures(report: Report): void {
    if (this.isAtConnectionLimit) report.agentWarning(connectionLimitFinding, { canCauseOutage: false });

    const [outageError] = this.#outageFailures.values();
    if (outageError !== undefined && report.explainsOutage) {
      report.unchecked.push(`All that needs ${formatNames([...this.#outageFailures.keys()])}, because of the outage.`);
    } else if (outageError !== undefined) {
      const fix = "Make sure that the servers are running, and run consul doctor at one of them. This agent's log has details.";
      report.critical("api", `The agent reaches no leader, so some checks were skipped: ${sanitizeLongText(outageError)}`, fix);
    }

    const [denial] = this.#denials.values();
    if (denial !== undefined) {
      const paths = formatNames([...this.#denials.keys()]);
      // The agent knows its recovery token, which is meant for outages, but the catalog does not.
      const isRecoveryToken = isUnknownTokenError(denial.trim()) && !this.#denials.has(selfPath);
      if (isRecoveryToken && report.explainsOutage)
        report.unchecked.push(`All that needs ${paths}, because the token works only at this agent.`);
      else if (!this.settings.token) report.warning("token", "ACLs are on, and this command has no token.", missingTokenFix);
      else report.warning("token", `The token may not read ${paths}: ${sanitizeText(denial)}`, tokenRequiredHint);
    }

    for (const [path, error] of this.#otherFailures) {
      const fix = "Some checks were skipped. Fix the other problems, and see the agent's log: consul monitor";
      report.warning("api", `Cannot read ${sanitizeText(path)}: ${sanitizeText(error)}`, fix);
    }
  }

  #sendOnce(path: string, query: QueryParameters = { stale: "" }): Promise<HttpClientResponse> {
    const response = this.#responses.get(path) ?? this.send(path, query);
    this.#responses.set(path, response);
    return response;
  }

  async #read(path: string, query: QueryParameters): Promise<unknown> {
    try {
      const { status, headers, body } = await this.#sendOnce(path, query);
      if (isFilteredByAcls(headers)) this.filtered.add(path);
      // Autopilot answers with 429 and the usual body if a server is not healthy.
      const isUnhealthy = status === 429 && path.endsWith("/autopilot/health") && text(body).startsWith("{");
      if (status === 200 || isUnhealthy) {
        const response: unknown = JSON.parse(text(body));
        if (response !== null) return response;
      }
      if ((status === 404 || status === 501) && optionalPaths.includes(path)) return null;
      this.#recordFailure(path, status, text(body));
    } catch (error) {
      this.#otherFailures.set(path, messageOf(error));
    }
    return undefined;
  }

  #recordFailure(path: string, status: number, error: string): void {
    // With ACLs, an outage has the status 403, too.
    if (outageTexts.some((outage) => error.includes(outage))) this.#outageFailures.set(path, error);
    else if (status === 403) this.#denials.set(path, error);
    else if (status === 429 && error.includes(connectionLimitText)) this.#connectionRefusals.set(path, error);
    else this.#otherFailures.set(path, `status ${status} ${error}`);
  }
}

export const tokenRequiredHint = "To run all checks, use a token with the policy builtin/global-read-only.";
const missingTokenFix = "Set CONSUL_HTTP_TOKEN to a token with the policy builtin/global-read-only, and run the command again.";

/** The agent has this warning, too, but cannot be asked for it. */
const connectionLimitFinding = {
  Check: limitReached.code,
  Severity: "critical",
  Problem:
    "The agent refuses new HTTP connections from this machine, which has reached limits.http_max_conns_per_client (200 by default).",
  Fix: "Each watch or blocking query holds one connection. Reduce their number, or raise that limit and run consul reload. If the reload is refused, too, send the agent SIGHUP.",
} as const;
