/** UUIDs, read and refused exactly as by the two UUID libraries that Consul uses. */
import { utf8 } from "../../../base/bytes.ts";

const wellFormedUuid = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

/**
 * A UUID as a key: its hex digits without hyphens, so that keys have the same order and prefixes as
 * the bytes of the UUIDs.
 */
export function idKey(id: string): string {
  return id.replaceAll("-", "").toLowerCase();
}

/**
 * Why Consul's state store refuses `id` in a lookup by UUID (go-memdb, UUIDFieldIndex); undefined
 * when it accepts it.
 */
export function validateLookupId(id: string): string | undefined {
  if (wellFormedUuid.test(id)) return undefined;
  if (utf8(id).length !== 36) return "UUID must be 36 characters";
  return validateHex(id);
}

/** Fewer hex digits may be the name of a host, such as "db2" or the 12 digits of a container. */
const idPrefixDigitsMin = 16;

/**
 * Converts `prefix` for a search among keys of {@link idKey}, since Consul also finds nodes by the
 * beginning of their ID. Undefined when it is too short, or no ID can begin like that.
 */
export function idPrefixKey(prefix: string): string | undefined {
  const key = /^[0-9a-f-]{0,36}$/i.test(prefix) ? idKey(prefix) : "";
  return key.length >= idPrefixDigitsMin ? key : undefined;
}

/** Why `id` is not a well-formed UUID (go-uuid, ParseUUID); undefined when it is. */
export function validateUuid(id: string): string | undefined {
  if (wellFormedUuid.test(id)) return undefined;
  if (utf8(id).length !== 36) return "uuid string is wrong length";
  for (const at of [8, 13, 18, 23]) if (id[at] !== "-") return "uuid is improperly formatted";
  const digits = id.slice(0, 8) + id.slice(9, 13) + id.slice(14, 18) + id.slice(19, 23) + id.slice(24);
  return badDigit(digits);
}

function validateHex(id: string): string | undefined {
  const digits = id.replaceAll("-", "");
  const hyphens = id.length - digits.length;
  if (hyphens > 4) return `UUID should have maximum of 4 "-"; got ${hyphens}`;
  if (utf8(digits).length % 2 !== 0) return "Input (without hyphens) must be even length";
  const bad = badDigit(digits);
  return bad === undefined ? undefined : `Invalid UUID: ${bad}`;
}

function badDigit(digits: string): string | undefined {
  const bad = /[^0-9a-fA-F]/.exec(digits);
  if (bad === null) return undefined;
  // Go shows the first bad byte as if it were a whole character.
  const byte = utf8(digits.slice(bad.index))[0] as number;
  const shown = byte < 0x80 ? String.fromCharCode(byte) : String.fromCodePoint(byte);
  return `encoding/hex: invalid byte: U+${byte.toString(16).toUpperCase().padStart(4, "0")} '${shown}'`;
}
