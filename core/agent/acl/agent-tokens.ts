/**
 * `acl.issue_agent_tokens`: a server makes the token of its own node, and those of clients that
 * redeem a join code. Each may write one node, and read what DNS shows.
 *
 * The accessor of such a token is a hash of the node's name. So the log, which creates a record only
 * once, decides between two claims to a name.
 */
import type { Member } from "../../api/cluster.ts";
import type { Consistency, StoreApi } from "../../api/store.ts";
import type { AclCommand, TokenRecord } from "../../catalog/acl-records.ts";
import type { Catalog } from "../../catalog/catalog.ts";
import { topics, type Unwatch } from "../../catalog/watch.ts";
import type { AgentConfig } from "../../config/config.ts";
import { refused } from "../../endpoints/method.ts";
import type { JoinCodeUse } from "../../catalog/join-code-records.ts";
import type { Logger, Timer } from "../../ports/mod.ts";
import { toHex, utf8 } from "../../types/bytes.ts";
import { messageOf } from "../../types/errors.ts";
import type { Millis } from "../../types/ids.ts";
import { find, type Ground, newToken } from "./records.ts";

interface IssuerOptions extends Ground {
  readonly catalog: Pick<Catalog, "evaluate" | "watches">;
  readonly config: Pick<AgentConfig, "acl" | "datacenter" | "nodeName" | "snapshotCopy">;
  readonly store: Pick<StoreApi, "write"> & { fresh(consistency: Consistency): Promise<void>; hasLeader(): boolean };
  readonly members: { members(pool: "lan"): readonly Member[] };
  readonly logger: Logger;
  readonly onOwnToken: (secret: string) => void;
}

/** The roles have separate accessors, so that a server never adopts a token that a client knows. */
type Role = "server" | "client";

/** The pause between two looks of a server that lacks its token. */
const retryPause: Millis = 200;
const failurePause: Millis = 5000;

export class AgentTokenIssuer {
  readonly #options: IssuerOptions;
  #unwatch: Unwatch | undefined;
  /** Set from the plan to create this server's token until the end of that attempt. */
  #attempt: Timer | undefined;

  constructor(options: IssuerOptions) {
    this.#options = options;
  }

  /** Keeps this server supplied with a token, also after a deletion or a restore. */
  start(): void {
    const { config, catalog } = this.#options;
    if (!config.acl.issuesAgentTokens || config.snapshotCopy) return;
    this.#unwatch = catalog.watches.watch([topics.acl("tokens")], () => this.#look(0));
    this.#look(0);
  }

  stop(): void {
    this.#unwatch?.();
    this.#unwatch = undefined;
    this.#attempt?.cancel();
  }

  /** The secret of the token that was made for this use of a join code, unless it was deleted. */
  secretOf(use: JoinCodeUse): string | undefined {
    const token = this.#find("client", use.node);
    return token?.description === descriptionOf(use) ? token.secret : undefined;
  }

  /** Returns false if another node has the name. The catalog must be fresh. */
  async issue(use: JoinCodeUse): Promise<boolean> {
    const { catalog, members } = this.#options;
    const name = use.node.toLowerCase();
    const isTaken =
      catalog.evaluate<"nodeInfo">({ kind: "nodeInfo", node: name }).answer !== undefined ||
      members.members("lan").some((member) => member.name.toLowerCase() === name) ||
      this.#find("server", name) !== undefined;
    if (isTaken) return false;
    if (this.#find("client", name) === undefined) await this.#create("client", use.node, descriptionOf(use));
    return this.secretOf(use) !== undefined;
  }

  /** Frees the name of a use that was denied after `issue`. */
  async withdraw(use: JoinCodeUse): Promise<void> {
    if (this.secretOf(use) !== undefined)
      await this.#write({ kind: "aclDelete", table: "tokens", id: this.#accessor("client", use.node) });
  }

  #look(pause: Millis): void {
    if (this.#unwatch === undefined) return;
    const { config, clock, onOwnToken } = this.#options;
    const token = this.#find("server", config.nodeName);
    if (token !== undefined) onOwnToken(token.secret);
    else this.#attempt ??= clock.after(pause, () => void this.#createOwn());
  }

  async #createOwn(): Promise<void> {
    const { config, store, logger } = this.#options;
    let pause = retryPause;
    try {
      if (store.hasLeader()) await this.#create("server", config.nodeName, `Agent token of the server ${config.nodeName}`);
    } catch (error) {
      if (this.#unwatch !== undefined)
        logger.log("warn", "Cannot create this server's agent token yet", { error: messageOf(error) });
      pause = failurePause;
    }
    this.#attempt = undefined;
    this.#look(pause);
  }

  #create(role: Role, node: string, description: string): Promise<void> {
    const record = newToken(this.#options, {
      id: this.#accessor(role, node),
      description,
      nodeIdentities: [{ node, datacenter: this.#options.config.datacenter }],
      templatedPolicies: [{ template: "builtin/dns", name: "", datacenters: [] }],
    });
    return this.#write({ kind: "aclPut", table: "tokens", index: 0, record });
  }

  async #write(command: AclCommand): Promise<void> {
    const { store } = this.#options;
    const result = await store.write(command);
    if (result.kind === "rejected") throw refused(result.message);
    await store.fresh("default");
  }

  #find(role: Role, node: string): TokenRecord | undefined {
    return find(this.#options, "tokens", this.#accessor(role, node));
  }

  /** The catalog ignores the case of a node's name. */
  #accessor(role: Role, node: string): string {
    const { crypto, config } = this.#options;
    const hash = crypto.sha256().update(utf8(`agent token/${role}/${config.datacenter}/${node.toLowerCase()}`));
    return toHex(hash.digest().subarray(0, 16)).replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  }
}

/** The claim ties the token to the key pair of one newcomer. */
function descriptionOf({ node, claim }: JoinCodeUse): string {
  return `Agent token of ${node}, from a join code (${claim.slice(0, 32)})`;
}
