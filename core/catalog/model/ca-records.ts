/** The record of connect-ca.ts. Certificates and keys are PEM. IDs are hexadecimal, with colons. */
import type { CaConfiguration } from "../../connect/ca-settings.ts";
import type { EpochMillis } from "../../types/ids.ts";
import type { Indexed } from "./records.ts";

/** The public part of a CA. */
export interface CaRoot {
  /** The certificate's fingerprint. */
  readonly id: string;
  readonly name: string;
  /** Names the key that signs leaves here. In a secondary datacenter that is not the root's. */
  readonly keyId: string;
  /** A UUID. It names the trust domain. */
  readonly clusterId: string;
  readonly cert: string;
  /** From the top down: this root as its predecessor signed it, then a secondary's own. */
  readonly intermediates: readonly string[];
  /** The lowest 64 bits, in decimal digits. */
  readonly serial: string;
  readonly notBefore: EpochMillis;
  readonly notAfter: EpochMillis;
  readonly keyKind: { readonly type: string; readonly bits: number };
}

export interface CaRootRecord extends CaRoot, Indexed {}

/** A root that no longer signs. Its leaf certificates may still be in use. */
interface RetiredRoot {
  readonly root: CaRootRecord;
  readonly trustedUntil: EpochMillis;
}

export interface CaFields {
  readonly root: CaRoot;
  /** Signs leaf certificates. It belongs to `intermediate` if there is one, else to the root. */
  readonly key: string;
  /** The certificate of a secondary datacenter, or "". */
  readonly intermediate: string;
  /** The oldest is first. */
  readonly retired: readonly RetiredRoot[];
  readonly configuration: CaConfiguration;
}

export interface CaRecord extends CaFields, Indexed {
  readonly root: CaRootRecord;
  readonly configuration: CaConfiguration & Indexed;
}
