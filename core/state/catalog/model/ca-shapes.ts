/** The tables of the CA. Their JSON, msgpack, validation and OpenAPI follow from these. */

import { isUint64 } from "../../../base/id-checks.ts";
import { converted, list, nullIfEmpty, tested, text, time, uint, uint64 } from "../../../formats/schema/schema.ts";
import { defineRecord, embedded, field } from "../../../formats/schema/table.ts";
import { isValid } from "../../../formats/schema/validate.ts";
import { caConfigurationColumns } from "../../connect/ca-columns.ts";
import { indexColumns } from "./index-columns.ts";

/** A certificate may begin before 1970. */
export const storedDate = tested(
  "a time in milliseconds",
  (value) => typeof value === "number" && isValid(time, Math.abs(value)),
);
const date = { ...time, storedAs: storedDate };

const decimalDigits = /^(0|[1-9]\d{0,19})$/;
const isSerial = (value: unknown) => typeof value === "string" && decimalDigits.test(value) && isUint64(BigInt(value));
const serial = converted({
  stored: tested<string>("a string with the decimal digits of a 64-bit number", isSerial),
  shown: uint64,
  write: BigInt,
  read: String,
});

const keyKind = defineRecord("", { type: field("PrivateKeyType", text), bits: field("PrivateKeyBits", uint) });

/** The public part of a CA. */
export const caRootShape = defineRecord("structs.CARoot", {
  /** The certificate's fingerprint. */
  id: field("ID", text),
  name: field("Name", text),
  /** The lowest 64 bits, in decimal digits. */
  serial: field("SerialNumber", serial),
  /** Names the key that signs leaves here. In a secondary datacenter that is not the root's. */
  keyId: field("SigningKeyID", text),
  /** A UUID. It names the trust domain. */
  clusterId: field("ExternalTrustDomain", text),
  notBefore: field("NotBefore", date),
  notAfter: field("NotAfter", date),
  cert: field("RootCert", text),
  /** From the top down: this root as its predecessor signed it, then a secondary's own. */
  intermediates: field("IntermediateCerts", nullIfEmpty(list(text))),
  keyKind: embedded(keyKind),
  ...indexColumns,
});

/** It has no name in Go's errors, because Consul decodes it into a struct without one. */
export const caConfigurationShape = defineRecord("", { ...caConfigurationColumns, ...indexColumns });
