/** Helps the handler of a write to describe it for the audit log. */
import type { AuditTarget, AuditToken } from "../types/audit.ts";

/** Resolves with undefined if ACLs are off, or if the token is invalid or not found in time. */
export type TokenLookup = () => Promise<AuditToken | undefined>;

/** Collects what only the handler of a write knows. It exists only while auditing is on. */
export class AuditDetails {
  /** The lookup begins before the write, because the write may delete the token. */
  readonly waitForToken: TokenLookup;
  readonly targets: AuditTarget[] = [];
  /** A handler sets this to false if the request turns out to be a read. */
  isWrite = true;
  /** The datacenter of the write, which the body of a request may name. */
  datacenter: string | undefined;
  /** The cause of a failure, also of one that the handler reports in a successful response. */
  errorCode: string | undefined;

  constructor(waitForToken: TokenLookup) {
    this.waitForToken = waitForToken;
  }
}

/** So many characters identify a record, but are of no use as a credential. */
const shownIdLength = 8;

/** Cuts an ID that grants access, or in whose place people paste a secret by mistake. */
export function shortId(id: string): string {
  return id.length <= shownIdLength ? id : `${id.slice(0, shownIdLength)}<hidden>`;
}
