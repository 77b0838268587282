/** Finds the secret that a request carries. */

interface Headed {
  header(name: string): string | undefined;
}

const bearer = /^bearer +(\S+)/i;

/**
 * Returns the ACL secret of a request, or undefined if it has none. Looks at `?token` first, then
 * at `X-Consul-Token`, then at `Authorization: Bearer`.
 */
export function readToken(
  request: Headed & { readonly query: { get(name: string): string | null | undefined } },
): string | undefined {
  return request.query.get("token") || headerToken(request);
}

export function headerToken(request: Headed): string | undefined {
  const token = request.header("x-consul-token");
  if (token) return token;
  const authorization = request.header("authorization");
  return authorization === undefined ? undefined : bearer.exec(authorization)?.[1];
}
