/** True if the arguments of `consul` name a command that serves requests until it is stopped. */
export function isLongRunning(args: readonly string[]): boolean {
  return /^(?:agent|console|connect proxy|rendezvous)\b/.test(args.join(" "));
}
