/** True for a value of Go's uint64. It must be a bigint if a number cannot hold it exactly. */
export function isUint64(value: unknown): value is number | bigint {
  return typeof value === "bigint" ? BigInt.asUintN(64, value) === value : Number.isSafeInteger(value) && (value as number) >= 0;
}
