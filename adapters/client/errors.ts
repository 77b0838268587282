/** A failure of the client. docs/reference/javascript-client.md explains each code. */
export class ConsulError extends Error {
  override readonly name = "ConsulError";
  declare readonly code:
    | "unavailable"
    | "refused"
    | "invalid"
    | "unknown-service"
    | "no-instance"
    | "contended"
    | "lock-lost"
    | "closed";
  /** The HTTP status, if an agent answered. */
  declare readonly status?: number;

  constructor(code: ConsulError["code"], message: string, details?: { readonly status?: number; readonly cause?: unknown }) {
    super(message);
    Object.assign(this, { code }, details);
  }
}

/** Says whether a later attempt, or another agent, may succeed. */
export function isTemporary(error: unknown): boolean {
  return error instanceof ConsulError && error.code === "unavailable";
}
