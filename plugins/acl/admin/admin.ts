/**
 * A server's administration of ACLs (../requests.ts).
 *
 *   request ──► the datacenter that owns the record ──► fresh catalog ──► "acl:write" ──► checks ──► log
 *
 * Any server checks and proposes. The command names the index of the record that was checked, so it
 * has no effect if another write changed the record first; the server then retries.
 *
 *   drafts.ts               checks of all records
 *   tokens.ts               those of tokens
 *   sources.ts              links, identities
 *   login-token.ts          the token of a login
 *   permission-queries.ts   authorize, explain and suggest
 */

import { badRequest, rejected } from "../../../core/base/errors/errors.ts";
import type { NodeId } from "../../../core/base/types/ids.ts";
import { datacenterStoresTokens, isPrimaryDatacenter } from "../../../core/config/acl.ts";
import type { AclApi } from "../../../core/interfaces/api/acl.ts";
import { type BlockingOptions, type Consistency, effectiveWait } from "../../../core/interfaces/api/store.ts";
import { tokenForRemote } from "../../../core/interfaces/operations/remote-datacenter.ts";
import {
  type AgentConfig,
  AgentError,
  CancelSource,
  type Clock,
  type Crypto,
  emptyBytes,
  fileText,
  type Logger,
  messageOf,
  pause,
  type Runtime,
  unreachable,
} from "../../../core/interfaces/plugin/mod.ts";
import type { ServerContext } from "../../../core/interfaces/plugin/rpc.ts";
import { policyJsonLengthMax } from "../../../core/scheduling/limits/work-limits.ts";
import { anonymousToken, type Caller } from "../../../core/state/acl/acl.ts";
import { isUnknownTokenError, unknownTokenError } from "../../../core/state/acl/denial.ts";
import type { AclReplicationStatus } from "../../../core/state/acl/reply-shapes.ts";
import { bootstrapResetMessage } from "../../../core/state/catalog/apply/acl.ts";
import type {
  AclCommand,
  AclRecordByTable,
  AclTable,
  TaggedAclRecord,
  TokenRecord,
  TokenWithRolesAndPolicies,
  UnindexedAclRecord,
} from "../../../core/state/catalog/model/acl-records.ts";
import { validateUuid } from "../../../core/state/catalog/model/uuid.ts";
import { topics } from "../../../core/state/catalog/tables/watch.ts";
import type { Authenticator } from "../login/login.ts";
import { builtInPolicies, findBySecret, findRecord, newManagementToken } from "../records.ts";
import type { AclAdminApi, AclRequest, AclRequestOf, AclRequestOptions, AclResultsByRequestKind } from "../requests.ts";
import { revokeConfiguredSecrets } from "../revocation.ts";
import { aclCall } from "../rpc/rpc.ts";
import { type DraftDependencies, recordFromDraft } from "./drafts.ts";
import { buildLoginToken } from "./login-token.ts";
import { describeMisdirection } from "./misdirected-deletion.ts";
import { checkUserSuppliedTokenId, cloneToken } from "./tokens.ts";

export interface AclAdminOptions extends ServerContext {
  readonly config: AgentConfig;
  readonly nodeId: NodeId;
  readonly acl: AclApi;
  readonly runtime: Runtime;
  readonly clock: Clock;
  readonly crypto: Crypto;
  readonly logger: Logger;
  readonly routine: { initialize(): Promise<void> };
  readonly replication: { status(): AclReplicationStatus | undefined };
}

/** How often a write is attempted while concurrent writes keep changing its record. */
const attemptsMax = 16;
/** The size of a request in JSON: as much as a value of the KV store may have by default. */
const requestLengthMax = 512 * 1024;
/** The reset index in this file proves access to the leader's data directory. */
const resetFile = "acl-bootstrap-reset";

export class AclAdmin implements AclAdminApi {
  readonly #options: AclAdminOptions & DraftDependencies;
  #logins: Promise<Authenticator> | undefined;

  constructor(options: AclAdminOptions) {
    const load = async () => new (await import("../login/login.ts")).Authenticator(options.runtime);
    this.#options = { ...options, logins: () => (this.#logins ??= load()) };
  }

  /** A missing token is the anonymous one here, and never the server's default token. */
  perform<Request extends AclRequest>(
    request: Request,
    options?: AclRequestOptions,
  ): Promise<AclResultsByRequestKind[Request["kind"]]>;
  async perform(request: AclRequest, options: AclRequestOptions = {}): Promise<unknown> {
    const { config, store } = this.#options;
    const { datacenter, token = "" } = options;
    if (!config.acl.isEnabled) throw rejected("ACL support disabled");
    const lengthMax = request.kind === "put" && request.table === "policies" ? policyJsonLengthMax : requestLengthMax;
    if (JSON.stringify(request).length > lengthMax)
      throw new AgentError("too-large", { message: `An ACL record may have at most ${lengthMax} bytes: split it` });
    if (datacenter && datacenter !== config.datacenter) return this.#forward(datacenter, request, options);
    if (request.kind === "self") return this.#self(request, options);
    await store.fresh("default");
    if (!isPrimaryDatacenter(config) && this.#isGlobal(request, token))
      return this.#forward(config.acl.primaryDatacenter, request, options);
    return this.#performHere(request, token || anonymousToken.secret);
  }

  /** Undefined unless a token that is valid here has this secret. */
  async grants(secret: string, consistency: Consistency): Promise<TokenWithRolesAndPolicies | undefined> {
    return (await this.#resolveCaller(secret, consistency))?.grants;
  }

  async #self({ blocking }: AclRequestOf<"self">, options: AclRequestOptions): Promise<AclResultsByRequestKind["self"]> {
    const { token: secret = "", consistency = "default", cancel } = options;
    if (blocking !== undefined && blocking.minIndex > 0) {
      const caller = await this.#resolveCaller(secret, consistency);
      if (caller !== undefined) await this.#waitForTokenChange(caller, consistency, { ...blocking, ...(cancel && { cancel }) });
    }
    const token = (await this.grants(secret, consistency))?.token;
    return { token, index: token?.modifyIndex ?? 1 };
  }

  /**
   * Waits until the token's index exceeds `minIndex`, its permissions change, it expires or is
   * deleted, this server falls behind, or the wait time is over.
   */
  async #waitForTokenChange(
    caller: Caller,
    consistency: Consistency,
    { minIndex, wait, cancel }: BlockingOptions,
  ): Promise<void> {
    const { catalog, acl, lag, clock, config } = this.#options;
    // In a datacenter that stores no tokens, only the watch on the permissions sees changes.
    const hasPassed = (): boolean =>
      ((findRecord(this.#options, "tokens", caller.accessor) ?? caller.grants?.token)?.modifyIndex ?? 0) > minIndex;
    if (hasPassed() || cancel?.aborted === true) return;
    const waiting = new CancelSource();
    const end = (): void => waiting.abort();
    const watches = [acl.watch(caller, end), catalog.watches.watch([topics.acl("tokens")], () => hasPassed() && end())];
    if (consistency !== "stale") watches.push(lag.watch(end));
    cancel?.addEventListener("abort", end);
    await pause(clock, effectiveWait(config, wait), waiting);
    cancel?.removeEventListener("abort", end);
    for (const unwatch of watches) unwatch();
  }

  async #resolveCaller(secret: string, consistency: Consistency): Promise<Caller | undefined> {
    const { store, acl } = this.#options;
    if (secret === "") return undefined;
    await store.fresh(consistency);
    try {
      return await acl.resolve(secret);
    } catch (error) {
      if (isUnknownTokenError(error)) return undefined;
      throw error;
    }
  }

  async #performHere(request: Exclude<AclRequest, { readonly kind: "self" }>, secret: string): Promise<unknown> {
    const { config, raft, callLeader, replication } = this.#options;
    switch (request.kind) {
      case "put":
        return this.#put(
          secret,
          () => findRecord(this.#options, request.table, request.record.id),
          () => recordFromDraft(this.#options, request),
        );
      case "delete":
        return this.#delete(request, secret);
      case "clone":
        await this.#requireAclWrite(secret);
        return this.#create(cloneToken(this.#options, request));
      case "login":
        return this.#create(await buildLoginToken(this.#options, request));
      case "logout":
        return this.#logOut(secret);
      case "bootstrap":
        if (!isPrimaryDatacenter(config))
          throw rejected(`ACL support disabled: bootstrap in the primary datacenter, ${config.acl.primaryDatacenter}`);
        if (!raft.isLeader()) return callLeader(aclCall(request, undefined));
        return this.#bootstrap(request.secret);
      case "replication":
        return raft.isLeader() ? replication.status() : callLeader(aclCall(request, undefined));
      case "authorize":
      case "explain":
      case "suggest":
      case "denials":
        return (await import("./permission-queries.ts")).evaluatePermissionQuery(this.#options, request, secret);
      default:
        return unreachable(request);
    }
  }

  /**
   * Creates the first management token. The request needs no token, so a refusal must not cause a
   * write.
   */
  async #bootstrap(secret: string): Promise<TokenRecord> {
    const { catalog, files, logger, routine } = this.#options;
    // On a new leader, an unauthenticated caller must not bootstrap before the management token
    // from the configuration is created.
    await routine.initialize();
    const resetIndex = catalog.evaluate<"aclResetIndex">({ kind: "aclResetIndex" }).result;
    if (resetIndex !== 0) {
      const found = Number.parseInt(fileText((await files.get(resetFile)) ?? emptyBytes, resetFile), 10) || 0;
      const error = bootstrapResetMessage(found, resetIndex);
      if (found === 0) throw new AgentError("permission-denied", { message: error });
      if (found !== resetIndex) throw rejected(error);
    }
    checkUserSuppliedTokenId(this.#options, "SecretID", secret);
    const token = newManagementToken(this.#options, { description: "Bootstrap Token (Global Management)", secret });
    await this.#write({ kind: "aclBootstrap", token, resetIndex });
    logger.log("info", "ACL bootstrap completed", { accessorID: token.id });
    // The reset index has been used. A failure to delete the file must not keep the new secret from
    // the operator.
    await files
      .delete(resetFile)
      .catch((error: unknown) => logger.log("warn", "failed to remove bootstrap file", { error: messageOf(error) }));
    return this.#stored("tokens", token.id);
  }

  /**
   * Whether a secondary datacenter leaves the request to the primary one. Throws if the request is
   * about local records, and this datacenter may have none.
   */
  #isGlobal(request: AclRequest, secret: string): boolean {
    const options = this.#options;
    const local = (rejectReason: string): false => {
      if (!datacenterStoresTokens(options.config)) throw rejected(rejectReason);
      return false;
    };
    if (request.kind === "logout") return findBySecret(options, secret)?.isLocal !== true;
    if (request.kind === "clone" || (request.kind === "delete" && request.table === "tokens"))
      return findRecord(options, "tokens", request.id)?.isLocal !== true;
    if (request.kind === "put" && request.table === "tokens")
      return !request.record.isLocal || local("Local tokens are disabled");
    const table = "table" in request ? request.table : undefined;
    if (request.kind === "login" || table === "authMethods" || table === "bindingRules")
      return local("Token replication is required for auth methods to function");
    return table !== undefined;
  }

  async #forward(datacenter: string, request: AclRequest, options: AclRequestOptions): Promise<unknown> {
    if (options.audit !== undefined) options.audit.datacenter = datacenter;
    const token = await tokenForRemote(this.#options.acl, options.token);
    return this.#options.datacenters.store(datacenter).call(aclCall(request, token), { ...options, datacenter, token });
  }

  async #requireAclWrite(secret: string): Promise<Caller> {
    const { acl } = this.#options;
    const caller = await acl.resolve(secret);
    acl.demand(caller, { resource: "acl", action: "write" });
    return caller;
  }

  /** Replaces the `current` record, if there is one, with the `checked` one. */
  async #put(
    secret: string,
    current: () => AclRecordByTable[AclTable] | undefined,
    checked: () => Promise<TaggedAclRecord>,
  ): Promise<AclRecordByTable[AclTable]> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      await this.#requireAclWrite(secret);
      const index = current()?.modifyIndex ?? 0;
      const row = await checked();
      if (await this.#write({ kind: "aclPut", index, ...row })) return this.#stored(row.table, row.record.id);
    }
    throw rejected("Cannot write the ACL record, because other requests keep changing it. Try again");
  }

  async #create(record: UnindexedAclRecord<"tokens">): Promise<TokenRecord> {
    await this.#write({ kind: "aclPut", table: "tokens", index: 0, record });
    return this.#stored("tokens", record.id);
  }

  async #delete(request: AclRequestOf<"delete">, secret: string): Promise<AclResultsByRequestKind["delete"]> {
    const { table, id } = request;
    const caller = await this.#requireAclWrite(secret);
    const found = findRecord(this.#options, table, id);
    const mistake = found === undefined ? await describeMisdirection(this.#options, request, secret) : undefined;
    if (mistake !== undefined) throw badRequest(`Nothing was deleted: ${mistake}`);

    if (table === "tokens") {
      if (validateUuid(id) !== undefined) throw rejected("Accessor ID is missing or an invalid UUID");
      if (id === anonymousToken.accessor) throw rejected("Delete operation not permitted on the anonymous token");
      if (found?.id === caller.accessor) throw rejected("Deletion of the request's authorization token is not permitted");
    }
    const builtIn = table === "policies" ? builtInPolicies.get(id) : undefined;
    if (builtIn !== undefined) throw rejected(`Delete operation not permitted on the builtin ${builtIn.name} policy`);
    if (found !== undefined)
      await this.#write({ kind: "aclDelete", table, id, sparesGlobal: !isPrimaryDatacenter(this.#options.config) });
    return found;
  }

  async #logOut(secret: string): Promise<TokenRecord> {
    const token = (await this.#options.acl.resolve(secret)).grants?.token;
    if (token === undefined || token.id === anonymousToken.accessor) throw unknownTokenError();
    if (token.authMethod === "")
      throw new AgentError("permission-denied", { message: "Permission denied: token wasn't created via login" });
    await this.#write({ kind: "aclDelete", table: "tokens", id: token.id });
    return token;
  }

  /** Returns whether the command had an effect. This server's catalog has applied it by then. */
  async #write(command: AclCommand): Promise<boolean> {
    const { store } = this.#options;
    const deletesToken = command.kind === "aclDelete" && command.table === "tokens";
    const deleted = deletesToken ? findRecord(this.#options, "tokens", command.id) : undefined;
    if (deleted !== undefined) await revokeConfiguredSecrets(this.#options, store, [deleted]);

    const result = await store.write(command);
    if (result.kind === "rejected") throw rejected(result.message);
    await store.fresh("default");
    return result.kind === "conditional" && result.isApplied;
  }

  #stored<Table extends AclTable>(table: Table, id: string): AclRecordByTable[Table] {
    const record = findRecord(this.#options, table, id);
    if (record === undefined) throw rejected("The ACL record was written, but another request has already deleted it");
    return record;
  }
}
