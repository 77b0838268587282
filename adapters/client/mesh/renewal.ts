/** Holds the certificates of `proconsul/fetch`, and renews them while it makes calls. */
import type { ClientOptions } from "../client.ts";
import { isTemporary } from "../errors.ts";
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

export function createCertificateRenewal(as: string, consul: ClientOptions): CertificateRenewal {
  let joining: Promise<MeshContext> | undefined;
  let ready: Promise<MeshContext> | undefined;
  let last: MeshContext | undefined;

  function rejoin(): Promise<MeshContext> {
    const attempt = import("./join.ts").then(({ joinMesh }) => joinMesh(as, { consul }));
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
