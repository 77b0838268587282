import { brandClass } from "../../core/errors/brand.ts";

/** A failure of the client. docs/reference/javascript-client.md explains each code. */
export class ConsulError extends Error {
  /** Always "ConsulError". */
  override readonly name = "ConsulError";
  /** The kind of failure. Compare this, and not the message. */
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

  /** Creates an error, for example for a test double of the client. */
  constructor(code: ConsulError["code"], message: string, details?: { readonly status?: number; readonly cause?: unknown }) {
    super(message);
    Object.assign(this, { code }, details);
  }
}

brandClass(ConsulError, "proconsul.ConsulError");

/** Says whether a later attempt, or another agent, may succeed. */
export function isTemporary(error: unknown): boolean {
  return error instanceof ConsulError && error.code === "unavailable";
}
