/**
 * Makes keys for services, and has the servers sign them.
 *
 *   read ──► ACL check ─► roots (cache) ──► Holder: the certificate, renewed if due ──► answer
 *     ▲                                                      │ the caller has it already
 *     └──── other roots, other rules, or a renewal is due ◄──┘
 *
 * Only readers cause work, so a service that is gone costs neither a timer nor a signature. Two
 * tokens never share a key.
 */

import { untilPermissionsChange } from "../../core/interfaces/api/acl.ts";
import type { CacheMeta } from "../../core/interfaces/api/cache.ts";
import { type BlockingOptions, effectiveWait, type WriteOptions } from "../../core/interfaces/api/store.ts";
import {
  type AgentApi,
  AgentError,
  cancelledError,
  hasErrorCode,
  type Millis,
  type Runtime,
  randomBetween,
  utf8,
} from "../../core/interfaces/plugin/mod.ts";
import { FairSemaphore } from "../../core/scheduling/limits/fair-semaphore.ts";
import { LruCache } from "../../core/scheduling/limits/lru-cache.ts";
import { Turns } from "../../core/scheduling/limits/turns.ts";
import type { ServiceId } from "../../core/state/connect/spiffe.ts";
import { csrError, leafSubjectNames } from "./ca/names.ts";
import type { CaApi, IssuedCert } from "./ca/rpc.ts";
import { type Leaf, LeafRenewer } from "./leaf-holder.ts";

/** A certificate with its key and chain takes about 2 KB. */
const leavesMax = 8192;
/** One token may take half of them. */
const signingMax = 1024;
/** All services of a machine may start at once, and a server signs only 50 in a second. */
const attemptsMax = 8;
const busyPauseMax: Millis = 500;
const nameLengthMax = 1024;
/** A waiting reader checks the wall clock this often, as timers stop while a machine sleeps. */
const glance: Millis = 60_000;
/** After a rotation, renewals are spread over a time that grows with the cluster. */
const spreadPerMember: Millis = 300;
const spreadMax: Millis = 30_000;

type Agent = Pick<AgentApi, "acl" | "cache" | "cluster" | "config" | "tokens" | "warnings">;

/** The age counts from the signing. */
interface FoundLeaf extends CacheMeta {
  readonly leaf: Leaf;
}

export class LeafCertificates {
  readonly #agent: Agent;
  readonly #runtime: Runtime;
  readonly #ca: Pick<CaApi, "sign">;
  readonly #holders = new LruCache<string, LeafRenewer>(leavesMax);
  /** Holders without a certificate yet. Requests that fail must not push out those with one. */
  readonly #pending = new LruCache<string, LeafRenewer>(signingMax);
  readonly #signing = new FairSemaphore(signingMax);
  /** Keys are made one after another. Made together, they would all be encoded in one turn. */
  #made: Promise<unknown> = Promise.resolve();

  constructor(agent: Agent, runtime: Runtime, ca: Pick<CaApi, "sign">) {
    this.#agent = agent;
    this.#runtime = runtime;
    this.#ca = ca;
  }

  /** The number of certificates that this agent holds. */
  get size(): number {
    return this.#holders.size;
  }

  /**
   * Returns the same certificate for a service and token until its renewal is due. Each call needs
   * write on the service, for as long as it waits. Rejects like `CaApi.sign`, unless an earlier
   * certificate is still valid.
   */
  async read(service: string, where: WriteOptions = {}, blocking?: Omit<BlockingOptions, "cancel">): Promise<FoundLeaf> {
    const { acl, cache, config, tokens } = this.#agent;
    const { clock } = this.#runtime;
    const token = tokens.toSend(where.token);
    const datacenter = where.datacenter || config.datacenter;
    const readOptions = { ...where, consistency: "default" } as const;
    const deadline = clock.monotonic() + (blocking === undefined ? 0 : effectiveWait(config, blocking.wait));
    let known: Leaf | undefined;
    while (where.cancel?.aborted !== true) {
      const caller = await acl.resolve(where.token, where.cancel);
      acl.demand(caller, { resource: "service", action: "write", name: service, isIdentity: true });
      const { meta, result: roots } = await cache.read<"caRoots">({ kind: "caRoots" }, readOptions);
      const holder = this.#holder({ trustDomain: roots.trustDomain, datacenter, service }, token);
      known ??= holder.leaf;
      const { leaf, signedAt, renewAt } = await holder.current(roots, { isWatcher: (blocking?.minIndex ?? 0) > 0 });
      const left = deadline - clock.monotonic();
      // A new certificate ends the wait whatever its index is, which a restore may have lowered.
      if (left <= 0 || leaf !== known || leaf.index > (blocking?.minIndex ?? 0))
        return { leaf, isHit: leaf === known, age: clock.monotonic() - signedAt };
      const wait = Math.max(1, Math.min(left, glance, renewAt - clock.monotonic()));
      await untilPermissionsChange(acl, where, caller, async (cancel) => {
        await cache
          .read<"caRoots">({ kind: "caRoots" }, readOptions, { minIndex: meta.index, wait, cancel })
          .catch((error: unknown) => {
            if (!cancel.aborted) throw error;
          });
      });
    }
    throw cancelledError();
  }

  #holder(id: ServiceId, token: string): LeafRenewer {
    if (id.service === "") throw csrError("URI must be either service or agent");
    if (id.service.length > nameLengthMax)
      throw csrError(`A certificate's service name is limited to ${nameLengthMax} characters`);
    const { clock, random, logger, crypto } = this.#runtime;
    const identity = utf8(JSON.stringify([id, token]));
    const key = crypto.sha256().update(identity).digest().toHex();
    const holder: LeafRenewer =
      this.#holders.get(key) ??
      this.#pending.get(key) ??
      new LeafRenewer({
        clock,
        random,
        logger: logger.child("agent").child("leaves"),
        warnings: this.#agent.warnings,
        sign: async () => {
          const leaf = await this.#sign(id, token);
          this.#pending.delete(key);
          this.#holders.set(key, holder);
          return leaf;
        },
        spread: () => Math.min(spreadMax, spreadPerMember * this.#agent.cluster.members("lan").length),
      });
    (this.#holders.get(key) ? this.#holders : this.#pending).set(key, holder);
    return holder;
  }

  async #sign(id: ServiceId, token: string): Promise<Leaf> {
    const { certificates, clock, name } = this.#runtime;
    if (certificates === undefined) throw new AgentError("not-supported", { message: `The runtime "${name}" cannot make keys` });
    if (!this.#signing.take(token))
      throw new AgentError("rate-limited", { message: "Too many certificates are being signed already. Try again later" });
    try {
      const made = this.#made.then(async () => {
        await new Turns(clock, "normal").next();
        const keys = await certificates.createKeys();
        return { key: keys.privateKey, request: await certificates.createRequest(keys, leafSubjectNames(id)) };
      });
      this.#made = made.catch(() => {});
      const { key, request } = await made;
      return { ...(await this.#submit(request, { token, datacenter: id.datacenter })), key };
    } finally {
      this.#signing.leave(token);
    }
  }

  /** Asks again while the signer is busy. */
  async #submit(request: string, where: WriteOptions): Promise<IssuedCert> {
    const { clock, random } = this.#runtime;
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#ca.sign(request, where);
      } catch (error) {
        if (attempt === attemptsMax || !hasErrorCode(error, "rate-limited")) throw error;
      }
      await new Promise<void>((resolve) => clock.after(randomBetween(random, 0, busyPauseMax), resolve));
    }
  }
}
