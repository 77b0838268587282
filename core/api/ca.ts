/** The servers' certificate authority. Its roots are the query `caRoots` of the store. */
import type { Indexed } from "../catalog/records.ts";
import type { CaConfiguration } from "../connect/ca-settings.ts";
import type { Validity } from "../ports/certificates.ts";
import type { LogIndex } from "../types/ids.ts";
import type { ReadOptions, WriteOptions } from "./store.ts";

/** All methods reject if the servers have Connect switched off. */
export interface CaApi {
  /**
   * Signs a request (PEM) with one SPIFFE ID. Needs write on its service or node. Rejects with
   * `rate-limited` if the server is busy.
   */
  sign(request: string, where?: WriteOptions): Promise<Issued>;
  /** Needs operator:write, because the answer may hold a key that an operator gave. */
  configuration(where: ReadOptions): Promise<CaConfiguration & Indexed>;
  /** Needs operator:write. A change of PrivateKey or RootCert rotates the root. */
  configure(configuration: CaConfiguration, where?: WriteOptions): Promise<void>;
}

export interface Issued extends Validity {
  /** PEM: the leaf, then the certificates that lead to a root. */
  readonly cert: string;
  /** Hexadecimal, with colons. */
  readonly serial: string;
  readonly uri: string;
  /** Higher than that of each earlier certificate. Consul's clients take a renewal only then. */
  readonly index: LogIndex;
}
