/** A server as the issuer of join codes. The log decides who gets the last use. */
import { permissionsTo } from "../../acl/operations.ts";
import type { AclApi } from "../../api/acl.ts";
import { demandAll } from "../../api/admit.ts";
import type { InvitesApi, Sender } from "../../api/invites.ts";
import type { Catalog } from "../../catalog/catalog.ts";
import type { JoinCodeCommand } from "../../catalog/commands.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { Redeemer } from "../../endpoints/invites.ts";
import {
  createCode,
  derive,
  type Grant,
  grantedServersMax,
  isHostName,
  openRequest,
  type ProvenRequest,
  type RedeemAnswer,
  type RedeemRequest,
} from "../../acl/join-code-exchange.ts";
import {
  defaultTerms,
  type Denial,
  type JoinCodeRecord,
  type JoinCodeTerms,
  type JoinCodeUse,
  listed,
  type ListedJoinCode,
  type Obstacle,
  termsFault,
  withUse,
} from "../../catalog/join-code-records.ts";
import { type Address, type Clock, type Crypto, formatAddress, type Logger } from "../../ports/mod.ts";
import type { AgentTls } from "../../tls/tls.ts";
import { AgentError } from "../../types/errors.ts";
import { ClientTokens } from "./client-tokens.ts";
import type { Members } from "../members/members.ts";
import { serverOf } from "../members/servers.ts";
import type { ServerStore } from "./store.ts";

interface InvitesOptions {
  readonly config: AgentConfig;
  readonly currentConfig: () => AgentConfig;
  readonly acl: AclApi;
  readonly tls: Pick<AgentTls, "authorities">;
  readonly clock: Clock;
  readonly sockets: boolean;
  readonly crypto: Crypto;
  readonly logger: Logger;
  readonly catalog: Catalog;
  readonly store: ServerStore;
  readonly members: Members;
}

export class Invites implements InvitesApi, Redeemer {
  readonly #options: InvitesOptions;

  constructor(options: InvitesOptions) {
    this.#options = options;
  }

  async create(
    { ttl = defaultTerms.ttl, usesMax = defaultTerms.usesMax }: Partial<JoinCodeTerms> = {},
    { token }: Sender = {},
  ): ReturnType<InvitesApi["create"]> {
    const { sockets, crypto, logger, store, members, config, acl } = this.#options;
    const { issuesAgentTokens } = config.acl;
    if (issuesAgentTokens) await demandAll(acl, token, permissionsTo.inviteWithToken);
    const terms = { ttl, usesMax };
    const fault = sockets ? termsFault(terms) : "An agent without sockets cannot be joined";
    if (fault !== undefined) throw new AgentError("bad-request", { message: fault });
    const { code, keys } = await createCode(crypto.web(), { kind: "server", address: members.serverAddress() });
    await this.#write({
      kind: "inviteCreate",
      keys: issuesAgentTokens ? { ...keys, grantsToken: true } : keys,
      terms,
      now: store.now(),
    });
    logger.log("info", "Join code created", { id: keys.id, uses: usesMax });
    return { id: keys.id, code, isEncrypted: members.gossipKey() !== "" };
  }

  async list(): Promise<readonly ListedJoinCode[]> {
    return (await this.#current()).map((invite) => listed(invite, this.#options.store.now()));
  }

  async revoke(id: string): Promise<void> {
    if (!(await this.#write({ kind: "inviteRevoke", id })))
      throw new AgentError("not-found", { message: "No join code has this ID. `consul invite -list` shows the IDs" });
    this.#options.logger.log("info", "Join code revoked", { id });
  }

  async redeem({ ID: id, Sealed }: RedeemRequest, caller: Address): Promise<RedeemAnswer> {
    const { crypto, logger } = this.#options;
    // Only a proven request causes a write, or a line in the log.
    const request = await openRequest(crypto.web(), await this.#find(id), Sealed);
    if (request === undefined) return { Denied: "unknown" };
    const outcome = await this.#admit(id, request);
    const who = { id, node: request.use.node, from: caller.host };
    if (typeof outcome === "string") {
      logger.log("warn", "Join code denied", { ...who, reason: outcome });
      return { Denied: outcome };
    }
    logger.log("info", "Join code redeemed", who);
    return request.answer(outcome);
  }

  async #admit(id: string, request: ProvenRequest): Promise<Partial<Grant> | Denial | Obstacle> {
    const { crypto, store, currentConfig } = this.#options;
    const agentTokens = new ClientTokens(this.#options);
    const { acl, tls, autoEncrypt } = currentConfig();
    const grant = this.#grant();
    const invite = await this.#find(id);
    const issues = request.wantsToken && acl.issuesAgentTokens && invite?.grantsToken === true;
    // With the name in it, one use cannot fetch tokens for several names.
    const granted = id + grant.gossipKey + (issues ? `/${request.use.node}` : "");
    const use = { ...request.use, fingerprint: await derive(crypto.web(), granted, "fingerprint") };
    // A spent code or a recorded request must not let its holder write to the log, or try names.
    const expected = withUse(invite, use, store.now());
    if (typeof expected === "string") return expected;
    const getsCertificate = autoEncrypt.allowTls && (issues || !request.wantsToken || !acl.isEnabled);
    if (request.wantsCertificate && tls.rpc.verifyIncoming && !getsCertificate) return "needs-tls";
    if (issues && !request.isNameExact) return "name-invalid";
    if (expected !== invite) {
      // The token comes first. A counted use without one then means that an operator has deleted it.
      if (issues && !(await agentTokens.issue(use))) return "name-taken";
      const denial = await this.#count(id, use);
      if (denial !== undefined && issues) await agentTokens.withdraw(use);
      if (denial !== undefined) return denial;
    }
    const agentToken = issues ? agentTokens.secretOf(use) : "";
    return agentToken === undefined ? "used-up" : { ...grant, ...this.#security(agentToken) };
  }

  async #count(id: string, use: JoinCodeUse): Promise<Denial | undefined> {
    const { store } = this.#options;
    if (await this.#write({ kind: "inviteUse", id, use, now: store.now() })) return undefined;
    const outcome = withUse(await this.#find(id), use, store.now());
    // If the invite looks open here, the leader's clock is ahead of this server's.
    return typeof outcome === "string" ? outcome : "expired";
  }

  #security(agentToken: string): Pick<Grant, "acl" | "tls"> {
    const { acl, tls, autoEncrypt, domain } = this.#options.currentConfig();
    const { primaryDatacenter, defaultPolicy, issuesAgentTokens } = acl;
    const authorities = this.#options.tls.authorities.join("");
    return {
      ...(acl.isEnabled && { acl: { primaryDatacenter, defaultPolicy, issuesAgentTokens, agentToken } }),
      ...(tls.rpc.verifyIncoming && {
        tls: { authorities, domain, verifyServerHostname: tls.verifyServerHostname, signs: autoEncrypt.allowTls },
      }),
    };
  }

  #grant(): Pick<Grant, "datacenter" | "gossipKey" | "servers" | "hostNames"> {
    const { members, config } = this.#options;
    const servers = members
      .members("lan")
      .filter((member) => member.status === "alive" && serverOf(member, config.datacenter) !== undefined)
      .slice(0, grantedServersMax)
      .map(({ address, port }) => formatAddress({ host: address, port }));
    const hostNames = config.retryJoin.filter(isHostName).slice(0, grantedServersMax);
    return { datacenter: config.datacenter, gossipKey: members.gossipKey(), servers, ...(hostNames.length > 0 && { hostNames }) };
  }

  async #find(id: string): Promise<JoinCodeRecord | undefined> {
    return (await this.#current()).find((invite) => invite.id === id);
  }

  async #current(): Promise<readonly JoinCodeRecord[]> {
    await this.#options.store.fresh("consistent");
    return this.#options.catalog.joinCodes;
  }

  async #write(command: JoinCodeCommand): Promise<boolean> {
    const result = await this.#options.store.write(command);
    if (result.kind === "rejected") throw new AgentError("rejected", { message: result.message });
    return result.kind === "took" && result.effect;
  }
}
