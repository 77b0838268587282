/** Go's net.SplitHostPort. The host loses its brackets, and the port is not checked. */
export function splitHostPort(text: string): { readonly host: string; readonly port: string } | { readonly error: string } {
  const [, bracketed, plain = "", port] = /^(?:\[([^[\]]*)\]|([^:[\]]*)):([^:]*)$/.exec(text) ?? [];
  if (port !== undefined) return { host: bracketed ?? plain, port };
  return { error: `address ${text}: ${/^[^:]*$|^\[[^\]]*\]$/.test(text) ? "missing port" : "too many colons"} in address` };
}
