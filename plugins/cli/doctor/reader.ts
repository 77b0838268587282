/**
 * Reads from the agent for `consul doctor`. A read that is denied or fails becomes a finding, so a
 * check that could not be made never counts as passed.
 */
import type { QueryParameters } from "../../../core/go/url.ts";
import type { HttpClientResponse } from "../../../core/ports/http.ts";
import { CancelSource } from "../../../core/time/cancel-source.ts";
import { withTimeout } from "../../../core/time/with-timeout.ts";
import { text } from "../../../core/types/bytes.ts";
import { messageOf, noKnownServersMessage } from "../../../core/types/errors.ts";
import type { Millis } from "../../../core/types/ids.ts";
import { type Api, unexpectedResponseError } from "../api/api.ts";
import type { ClientSettings } from "../client-settings.ts";
import type { CliContext } from "../context.ts";
import { type Report, sanitizeText } from "./report.ts";

/** Longer than the 7 s for which an agent holds a request while it looks for a leader. */
const requestTimeout: Millis = 15_000;
const responseBytesMax = 256 * 1024 * 1024;
/** Consul lacks these. Every agent has all other paths. */
const optionalPaths = ["/v1/operator/snapshot-schedule", "/v1/health/outages", "/v1/health/since"];

/** The parts of /v1/agent/self that are used. Consul 1.12 moved the settings of TLS. */
export interface AgentSelfResponse {
  readonly Config: { readonly NodeName: string; readonly Datacenter: string; readonly Server: boolean };
  readonly Member: { readonly Addr: string };
  readonly Stats: {
    readonly serf_lan?: { readonly encrypted?: string; readonly members?: string };
    readonly consul?: { readonly leader_addr?: string };
    readonly raft?: { readonly write_failure?: string; readonly vote_reject_reason?: string };
    readonly agent?: { readonly write_failure?: string };
  };
  readonly DebugConfig: {
    readonly ACLsEnabled?: boolean;
    readonly ACLDefaultPolicy?: string;
    readonly ACLResolverSettings?: { readonly ACLDefaultPolicy?: string };
    readonly AutoEncryptTLS?: boolean;
    readonly ConnectEnabled?: boolean;
    readonly DNSAddrs?: readonly string[] | null;
    readonly DNSDomain?: string;
    readonly DNSOnlyPassing?: boolean;
    readonly HTTPPort?: number;
    readonly VerifyIncoming?: boolean;
    readonly VerifyIncomingRPC?: boolean;
    readonly VerifyOutgoing?: boolean;
    readonly TLS?: { readonly InternalRPC?: { readonly VerifyIncoming?: boolean; readonly VerifyOutgoing?: boolean } };
  };
}

interface ReaderOptions {
  readonly context: CliContext;
  readonly settings: ClientSettings;
  readonly api: Api;
  readonly report: Report;
}

export class AgentReader {
  readonly context: CliContext;
  readonly settings: ClientSettings;
  readonly #api: Api;
  readonly #report: Report;
  readonly #responses = new Map<string, Promise<unknown>>();
  /** The paths whose answers say that ACLs have hidden a part. Consul 1.8 does not tell. */
  readonly filtered = new Set<string>();

  constructor({ context, settings, api, report }: ReaderOptions) {
    this.context = context;
    this.settings = settings;
    this.#api = api;
    this.#report = report;
  }

  /** Rejects unless an agent answers. The status is 500 at a client agent without servers. */
  async connect(): Promise<void> {
    const response = await this.send("/v1/status/leader");
    const isAgent = response.status === 500 || (response.status === 200 && /^"[^"]*"\s*$/.test(text(response.body)));
    if (!isAgent)
      throw new Error(
        `The response is not from a Consul agent. Check -http-addr. ${sanitizeText(unexpectedResponseError(response).message)}`,
      );
  }

  /** Resolves with any status, and rejects if there is no answer. */
  send(path: string, query: QueryParameters = {}, timeout = requestTimeout): Promise<HttpClientResponse> {
    const cancel = new CancelSource();
    const sent = this.#api.send({ method: "GET", path, query, cancel, responseBytesMax });
    return withTimeout(this.context.clock, timeout, sent).finally(() => cancel.abort());
  }

  /**
   * Reads JSON once per path, also without a leader. Null if the agent lacks an optional path.
   * Undefined after a failure, which is then in the report.
   */
  read<Result>(path: string, query: QueryParameters = { stale: "" }): Promise<Result | null | undefined> {
    const response = this.#responses.get(path) ?? this.#read(path, query);
    this.#responses.set(path, response);
    return response as Promise<Result | null | undefined>;
  }

  self(): Promise<AgentSelfResponse | null | undefined> {
    return this.read<AgentSelfResponse>("/v1/agent/self");
  }

  async #read(path: string, query: QueryParameters): Promise<unknown> {
    try {
      const { status, headers, body } = await this.send(path, query);
      if (headers["x-consul-results-filtered-by-acls"] === "true") this.filtered.add(path);
      // Autopilot answers with 429 and the usual body if a server is not healthy.
      if (status === 200 || (status === 429 && path.endsWith("/autopilot/health"))) {
        const response: unknown = JSON.parse(text(body));
        if (response !== null) return response;
      }
      if ((status === 404 || status === 501) && optionalPaths.includes(path)) return null;
      // With ACLs this is a 403, because the agent cannot check the token.
      if (text(body).includes(noKnownServersMessage)) {
        const fix = "Make sure that the servers run. Check this agent's join addresses, gossip key and log.";
        return void this.#report.critical("api", "The agent reaches no server, so most checks were not made.", fix);
      }
      if (status !== 403) throw new Error(`status ${status} ${text(body)}`);
      this.#report.warning(
        "token",
        `The token may not read ${sanitizeText(path)}: ${sanitizeText(text(body))}`,
        tokenRequiredHint,
      );
    } catch (error) {
      const fix = "The checks that need it were not made. Fix the other problems, and see the agent's log: consul monitor";
      this.#report.warning("api", `Cannot read ${sanitizeText(path)}: ${sanitizeText(messageOf(error))}`, fix);
    }
    return undefined;
  }
}

export const tokenRequiredHint =
  "The checks that need it were not made. Give a token that reads all agents, nodes and services, and operator data.";
