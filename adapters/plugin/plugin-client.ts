/**
 * The client in a plugin's context. A plugin starts together with its agent, usually before the
 * agent has found a server or a leader. So this client repeats requests that came too early.
 */
import { aclNotBootstrappedError } from "../../core/acl/denial.ts";
import { pause } from "../../core/ports/clock.ts";
import { dialPrefix, messageOf, noKnownServersMessage, noLeader } from "../../core/types/errors.ts";
import type { Millis } from "../../core/types/ids.ts";
import { anyCancel } from "../../plugins/http/request.ts";
import { notRunningMessage } from "../../plugins/http/route.ts";
import { ConsulError } from "../client/errors.ts";
import type { Interceptor } from "../client/transport.ts";
import { createInProcessClient, type InProcessClient } from "./support/client.ts";
import type { PluginScope } from "./support/scope.ts";
import type { StatusTracker } from "./support/status.ts";

const retryDelayMin: Millis = 50;
const retryDelayMax: Millis = 2000;
/** How long a call of a running plugin waits for the cluster. */
const clusterWaitMax: Millis = 10_000;
const waitingCallsMax = 1000;

/** After these errors a request has certainly had no effect, so even a write can be repeated. */
const noClusterMessages = [
  notRunningMessage,
  noKnownServersMessage,
  noLeader().message,
  dialPrefix,
  aclNotBootstrappedError().message,
];
/** A session needs a healthy node, which the leader registers shortly after the agent joins. */
const nodeNotRegistered = /Missing node registration|Missing check 'serfHealth'|Check 'serfHealth' is in critical state/;

const errorOwners = new WeakMap<object, StatusTracker>();

/** Returns the plugin whose request failed with this error. Its stack does not show that. */
export function ownerOfClientError(error: unknown): StatusTracker | undefined {
  return errorOwners.get(Object(error));
}

export function createPluginClient(scope: PluginScope, token: string, isInSetup: () => boolean): InProcessClient {
  const { internals, status, stopping } = scope;
  const { clock } = internals.runtime;
  let waitingCalls = 0;
  let hasReportedWait = false;

  function shouldRetry(error: ConsulError, deadline: Millis): boolean {
    if (stopping.aborted || waitingCalls >= waitingCallsMax) return false;
    return clock.monotonic() < deadline && isTooEarly(error);
  }

  const intercept: Interceptor = async (send, signal) => {
    if (isInSetup())
      throw new ConsulError("invalid", "The agent does not run yet during setup. Use consul in start or in a task");

    const waitEnd = clock.monotonic() + clusterWaitMax;
    // `start` is called only once, so its calls wait for as long as the agent looks for servers.
    const deadline = status.state === "starting" ? Infinity : waitEnd;
    for (let delay = retryDelayMin; ; delay = Math.min(2 * delay, retryDelayMax)) {
      try {
        return await send();
      } catch (error) {
        if (!(error instanceof ConsulError)) throw error;
        errorOwners.set(error, status);
        if (!shouldRetry(error, deadline)) throw error;

        if (!hasReportedWait && clock.monotonic() > waitEnd) {
          hasReportedWait = true;
          status.reportError("is waiting for the cluster", error);
        }
      }
      waitingCalls++;
      await pause(clock, delay, signal === undefined ? stopping : anyCancel(signal, stopping));
      waitingCalls--;
    }
  };

  const onError = (error: Error): void =>
    internals.logger.log("warn", "A background request failed", { error: messageOf(error) });
  return createInProcessClient(internals, { token, intercept, onError });
}

function isTooEarly({ message }: ConsulError): boolean {
  return noClusterMessages.some((text) => message.includes(text)) || nodeNotRegistered.test(message);
}
