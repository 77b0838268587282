/** Holds the certificates of a client, and renews them while it makes calls. */
import { isTemporary } from "../errors.ts";
import type { Transport } from "../transport.ts";
import { waitAtMost } from "../waiting.ts";
import type { MeshContext } from "./join.ts";

/** After `suspend`, a call waits this long for new certificates, and then uses the last ones. */
const refreshWaitMax = 1000;

interface CertificateRenewal {
  /** Rejects with a `ConsulError` if the agent gives no certificate. */
  prepare(): Promise<MeshContext>;
  /** Stops the renewal until the next `prepare`. */
  suspend(): void;
}

export function createCertificateRenewal(as: string, transport: Transport): CertificateRenewal {
  let joining: Promise<MeshContext> | undefined;
  let ready: Promise<MeshContext> | undefined;
  let last: MeshContext | undefined;

  function rejoin(): Promise<MeshContext> {
    const attempt = import("./join.ts").then(({ joinMesh }) => joinMesh(as, transport));
    joining = attempt;

    function onJoined(joined: MeshContext): MeshContext {
      // After `suspend`, nothing renews these certificates, so they must not replace newer ones.
      const isSuspended = joining !== attempt;
      if (isSuspended && last) return last;

      last = joined;
      return joined;
    }

    function onFailed(error: unknown): MeshContext {
      if (joining === attempt) forgetAttempt();
      if (!isTemporary(error)) last = undefined;
      if (last) return last;
      throw error;
    }

    const outcome = attempt.then(onJoined, onFailed);
    const previous = last;
    if (!previous) return outcome;
    return waitAtMost(outcome, refreshWaitMax).then((joined) => joined ?? previous);
  }

  /** Makes the next `prepare` join again. */
  function forgetAttempt(): void {
    joining = undefined;
    ready = undefined;
  }

  return {
    async prepare() {
      ready ??= rejoin();
      const waitedFor = await ready;
      return last ?? waitedFor;
    },
    suspend() {
      joining?.then((joined) => joined.leaving.abort()).catch(() => {});
      forgetAttempt();
    },
  };
}
