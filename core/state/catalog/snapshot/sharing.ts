/**
 * Lets a row from a snapshot share memory with one that is held already. A running catalog shares
 * much, such as a row with its latest change, and a snapshot writes each of them out. Without
 * sharing, a server could not read the state that it held, or hold it beside the one it replaces.
 */

type Members = Record<string, unknown>;

/**
 * Returns `held` if it equals `fresh`. Otherwise returns `fresh`, whose members are replaced by the
 * equal ones of `held`. The order of members counts, so that the result encodes as `fresh` does.
 */
export function reuseEqual<Value>(fresh: Value, held: unknown): Value {
  if (typeof fresh === "string") return fresh === held ? (held as Value) : fresh;
  if (!isPlain(fresh) || !isPlain(held) || Array.isArray(fresh) !== Array.isArray(held)) return fresh;
  const names = Object.keys(fresh);
  const heldNames = Object.keys(held);
  let isEqual = names.length === heldNames.length;
  for (let at = 0; at < names.length; at++) {
    const name = names[at] as string;
    const isInPlace = name === heldNames[at];
    const heldMember = held[name];
    // An assignment to "__proto__" would not set a member.
    const canShare = typeof heldMember !== "number" && name !== "__proto__" && (isInPlace || Object.hasOwn(held, name));
    if (canShare) (fresh as Members)[name] = reuseEqual(fresh[name], heldMember);
    isEqual &&= isInPlace && Object.is(fresh[name], heldMember);
  }
  return isEqual ? (held as Value) : fresh;
}

function isPlain(value: unknown): value is Members {
  return (
    Array.isArray(value) || (typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype)
  );
}
