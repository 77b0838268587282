/** The first CAs had only a root certificate and its key. */

import { type Bytes, fromBase64, text } from "../../../base/bytes.ts";
import { AgentError } from "../../../base/errors/errors.ts";
import { findBlock } from "../../../formats/codec/pem.ts";
import { defaultCaConfiguration } from "../../connect/ca-settings.ts";
import { rootName } from "../apply/connect-ca.ts";
import type { CaFields, CaRoot } from "../model/ca-records.ts";

/** Adds the fields that a command or a row lacks. A row passes its indexes, which its parts get. */
export function migrateCa<Ca extends CaFields>(ca: Ca, indexes: object = {}): Ca {
  const stored: Partial<CaFields> = ca;
  const isUndated = stored.root?.notAfter === undefined && stored.retired === undefined;
  // These zeros stood in until the leader had read the certificate.
  const isUnread = stored.root?.notAfter === 0 && stored.root.serial === "0";
  if (!(isUndated || isUnread) || typeof stored.root?.cert !== "string") return ca;

  const constants = { name: rootName, intermediates: [], keyKind: { type: "ec", bits: 256 } };
  const root = { ...constants, ...indexes, ...stored.root, ...readSerialAndValidity(stored.root.cert) };
  const defaults = { intermediate: "", retired: [], configuration: { ...indexes, ...defaultCaConfiguration } };
  return { ...defaults, ...ca, root };
}

/** The state machine cannot wait for the port that parses certificates. RFC 5280, section 4.1. */
function readSerialAndValidity(pem: string): Pick<CaRoot, "serial" | "notBefore" | "notAfter"> {
  const decoded = fromBase64(findBlock(pem, ["CERTIFICATE"])?.base64 ?? "");
  const [certificate] = derValues("bytes" in decoded ? decoded.bytes : undefined);
  const [signed] = derValues(certificate);
  const [_version, serial, _algorithm, _issuer, validity] = derValues(signed);
  const [notBefore, notAfter] = derValues(validity).map(readTime);
  if (serial === undefined || !notBefore || !notAfter)
    throw new AgentError("storage-failed", { message: "The root certificate of the CA is corrupt" });

  return { serial: String(BigInt(`0x0${serial.toHex().slice(-16)}`)), notBefore, notAfter };
}

/** The contents of consecutive DER values. */
function derValues(bytes: Bytes | undefined): Bytes[] {
  const values: Bytes[] = [];
  for (let rest = bytes; rest !== undefined && rest.length >= 2;) {
    const first = rest[1] as number;
    const start = first < 0x80 ? 2 : 2 + (first & 0x7f);
    const length = first < 0x80 ? first : rest.subarray(2, start).reduce((sum, byte) => sum * 256 + byte, 0);
    values.push(rest.subarray(start, start + length));
    rest = rest.subarray(start + length);
  }
  return values;
}

/** Years before 2050 have two digits. */
function readTime(content: Bytes): number {
  const digits = text(content).padStart("YYYYMMDDhhmmssZ".length, "20");
  const part = (start: number, length = 2): number => Number(digits.slice(start, start + length));
  return Date.UTC(part(0, 4), part(4) - 1, part(6), part(8), part(10), part(12));
}
