/** Holds one certificate, and decides when the next one is due. */

import { leafRenewalFailing } from "../../core/base/warnings/features.ts";
import type { WarningSink } from "../../core/interfaces/plugin/mod.ts";
import {
  AgentError,
  type EpochMillis,
  type Millis,
  messageOf,
  type Runtime,
  randomBetween,
} from "../../core/interfaces/plugin/mod.ts";
import type { Validity } from "../../core/ports/certificates.ts";
import type { Random } from "../../core/ports/mod.ts";
import type { IssuedCert } from "./ca/rpc.ts";

const retryMin: Millis = 5000;
const retryMax: Millis = 30_000;

export interface Leaf extends IssuedCert {
  /** PEM. The agent keeps it in memory, and the servers never see it. */
  readonly key: string;
}

interface HolderOptions extends Pick<Runtime, "clock" | "random" | "logger"> {
  readonly sign: () => Promise<Leaf>;
  /** The longest delay of a renewal after the root has changed. */
  readonly spread: () => Millis;
  readonly warnings?: WarningSink | undefined;
}

interface Roots {
  readonly activeId: string;
  readonly roots: readonly { readonly id: string }[];
}

interface Held {
  readonly leaf: Leaf;
  readonly rootId: string;
  /** On the monotonic clock, like `renewAt`, so a wall clock that is set back delays nothing. */
  readonly signedAt: Millis;
  renewAt: Millis;
  /** The certificate also ages while the machine sleeps, and the monotonic clock may stop then. */
  renewAtWall: EpochMillis;
  /** True once a rotation has moved `renewAt`. */
  isSuperseded: boolean;
}

export class LeafRenewer {
  readonly #options: HolderOptions;
  #held: Held | undefined;
  #renewing: Promise<Held> | undefined;

  constructor(options: HolderOptions) {
    this.#options = options;
  }

  get leaf(): Leaf | undefined {
    return this.#held?.leaf;
  }

  /**
   * Renews first if due, once for all callers. Rejects if no usable certificate is left.
   *
   * A rotation wakes all watchers together, so their renewals are spread. Any other caller gets a
   * new certificate at once, because it might ask only once, long after the rotation.
   */
  async current({ activeId, roots }: Roots, { isWatcher }: { readonly isWatcher: boolean }): Promise<Readonly<Held>> {
    const { clock, random, spread } = this.#options;
    // Nobody trusts a certificate whose root is gone, as after a restore.
    if (!roots.some(({ id }) => id === this.#held?.rootId)) this.#held = undefined;
    const held = this.#held;
    if (held !== undefined && held.rootId !== activeId && !held.isSuperseded) {
      held.isSuperseded = true;
      held.renewAt = Math.min(held.renewAt, clock.monotonic() + (isWatcher ? randomBetween(random, 0, spread()) : 0));
    }
    if (held !== undefined && clock.monotonic() < held.renewAt && clock.wall() < held.renewAtWall) return held;
    this.#renewing ??= this.#renew(activeId).finally(() => {
      this.#renewing = undefined;
    });
    return this.#renewing;
  }

  async #renew(rootId: string): Promise<Held> {
    const { clock, random, logger, warnings, sign } = this.#options;
    try {
      const leaf = await sign();
      warnings?.clear(leafRenewalFailing, leaf.uri);
      const signedAt = clock.monotonic();
      const delay = renewalDelay(leaf, random);
      this.#held = { leaf, rootId, signedAt, renewAt: signedAt + delay, renewAtWall: clock.wall() + delay, isSuperseded: false };
      return this.#held;
    } catch (error) {
      if (error instanceof AgentError && error.code === "permission-denied") this.#held = undefined;
      const held = this.#held;
      if (held === undefined) throw error;
      const expiry = new Date(held.leaf.notAfter).toISOString();
      warnings?.raise(leafRenewalFailing, `The certificate is valid until ${expiry}: ${messageOf(error)}`, held.leaf.uri);
      if (clock.wall() >= held.leaf.notAfter) throw error;
      logger.log("warn", "cannot renew a certificate, which is still valid", { uri: held.leaf.uri, error: messageOf(error) });
      held.renewAt = clock.monotonic() + Math.min(held.leaf.notAfter - clock.wall(), randomBetween(random, retryMin, retryMax));
      held.renewAtWall = held.leaf.notAfter;
      return held;
    }
  }
}

/**
 * Draws 60 to 90 % of a certificate's lifetime. Count it from the moment of receipt, because this
 * machine's clock may differ from the signer's.
 */
export function renewalDelay({ notBefore, notAfter }: Validity, random: Random): Millis {
  return ((notAfter - notBefore) * randomBetween(random, 600, 900)) / 1000;
}
