/** Holds the certificates of `proconsul/fetch`, and renews them while it makes calls. */
import type { ClientOptions } from "../client.ts";
import { isTemporary } from "../errors.ts";
import { waitAtMost } from "../waiting.ts";
import type { MeshMembership } from "./join.ts";

/** After a rest, a call waits this long for new certificates, and then uses the last ones. */
const refreshWaitMax = 1000;

interface Membership {
  /** Rejects with a `ConsulError` if the agent gives no certificate. */
  prepare(): Promise<MeshMembership>;
  /** Stops the renewal until the next `prepare`. */
  rest(): void;
}

export function createMembership(as: string, consul: ClientOptions): Membership {
  let joining: Promise<MeshMembership> | undefined;
  let ready: Promise<MeshMembership> | undefined;
  let last: MeshMembership | undefined;

  function rejoin(): Promise<MeshMembership> {
    const attempt = import("./join.ts").then(({ joinMesh }) => joinMesh(as, { consul }));
    joining = attempt;
    const outcome = attempt.then(
      // After `rest`, nothing renews these certificates, so they must not replace newer ones.
      (joined) => (last = (joining !== attempt && last) || joined),
      (error: unknown) => {
        if (joining === attempt) joining = ready = undefined;
        if (!isTemporary(error)) last = undefined;
        if (last) return last;
        throw error;
      },
    );
    const previous = last;
    return previous ? waitAtMost(outcome, refreshWaitMax).then((joined) => joined ?? previous) : outcome;
  }
  return {
    async prepare() {
      ready ??= rejoin();
      const waitedFor = await ready;
      return last ?? waitedFor;
    },
    rest() {
      joining?.then((joined) => joined.leaving.abort()).catch(() => {});
      joining = ready = undefined;
    },
  };
}
