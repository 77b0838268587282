/** Returns `record` itself if it has no field `from`. */
export function renameField<Stored extends object>(record: Stored, from: string, to: string): Stored {
  if (!(from in record)) return record;
  const { [from]: value, ...others } = record as Record<string, unknown>;
  return { ...others, [to]: value } as Stored;
}
