/** An answer as a client agent gets it: Consul's replies have no field for the time of a check. */
export function withoutSince(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutSince);
  if (value?.constructor !== Object) return value;
  const { since: _, ...fields } = value as Record<string, unknown>;
  return Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, withoutSince(field)]));
}
