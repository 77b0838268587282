/**
 * A program that runs inside a container. Docker's API starts it, as `docker exec` does.
 *
 *   create ──its ID──► start: the output ──► inspect: the exit code
 *
 * Docker cannot stop such a program. So a run that has timed out lasts until the program has
 * exited, and no further programs pile up in the container.
 */

import { scriptOutput, tailOutput } from "../../core/agent/checks/output.ts";
import {
  failureOutcome,
  type RunDependencies,
  statusOfExitCode,
  timedOutOutcome,
  unsupportedOutcome,
} from "../../core/agent/checks/runs.ts";
import { badRequest, rejected } from "../../core/base/errors/errors.ts";
import type { CheckDefinition } from "../../core/config/definitions/definitions.ts";
import { type CheckOutcome, checkTypes, type RunLimits } from "../../core/interfaces/plugin/check-types.ts";
import {
  AgentError,
  type Bytes,
  concat,
  emptyBytes,
  type HttpClientRequest,
  type HttpClientResponse,
  hasErrorCode,
  type InternalPlugin,
  type Millis,
  messageOf,
  pause,
  text,
  utf8,
} from "../../core/interfaces/plugin/mod.ts";

export const dockerCheckPlugin: InternalPlugin = {
  kind: "internal",
  name: "docker-check",
  setup({ runtime, extend }) {
    extend(checkTypes, { name: "docker", run: (definition, limits) => runDocker(runtime, definition, limits) });
  },
};

const usualHost = "unix:///var/run/docker.sock";
/** Docker's own answers are short. */
const responseBytesMax = 65_536;
/** Docker may close the output shortly before it has recorded the exit code. */
const exitPollInterval: Millis = 100;
const overduePollInterval: Millis = 1000;

type Task = "create" | "start" | "inspect";
type DockerClient = (task: Task, path: string, given: Partial<HttpClientRequest>) => Promise<HttpClientResponse>;

/** Never rejects. The texts are Consul's. */
export async function runDocker(ports: RunDependencies, definition: CheckDefinition, limits: RunLimits): Promise<CheckOutcome> {
  if (ports.httpClient === undefined) return unsupportedOutcome("Docker");
  const { dockerContainerId: container, args } = definition;
  const endsAt = ports.clock.monotonic() + limits.timeout;
  let kept: Bytes = emptyBytes;
  let bytesTotal = 0;
  const receive = (piece: Bytes): void => {
    bytesTotal += piece.length;
    kept = tailOutput(concat([kept, piece]), limits.outputBytesMax);
  };
  const streams = { AttachStdin: false, AttachStdout: true, AttachStderr: true, Tty: false };
  try {
    const send = createDockerClient(ports, container, limits);
    const wanted = { ...posted({ ...streams, Cmd: args }), responseBytesMax };
    const created = await send("create", `/containers/${encodeURIComponent(container)}/exec`, wanted);
    const id = String(fieldOf(created, "Id"));
    try {
      await send("start", `/exec/${id}/start`, { ...posted({ Detach: false, Tty: true }), receive });
      let exec = await inspect(send, id);
      while (exec.isRunning && ports.clock.monotonic() < endsAt && !limits.cancel.aborted) {
        await pause(ports.clock, exitPollInterval, limits.cancel);
        exec = await inspect(send, id);
      }
      if (!exec.isRunning) return { status: exec.status, output: scriptOutput(kept, bytesTotal), certain: false };
    } catch (error) {
      if (!hasErrorCode(error, "timeout")) throw error;
    }

    const outcome = timedOutOutcome(limits.timeout, scriptOutput(kept, bytesTotal));
    limits.onOverdue?.(outcome);
    await waitForExit(ports, container, id, limits);
    return outcome;
  } catch (error) {
    return failureOutcome(error, false);
  }
}

async function inspect(send: DockerClient, id: string): Promise<Pick<CheckOutcome, "status"> & { readonly isRunning: boolean }> {
  const response = await send("inspect", `/exec/${id}/json`, { method: "GET", responseBytesMax });
  const code = fieldOf(response, "ExitCode");
  const status = typeof code === "number" ? statusOfExitCode(code) : "critical";
  return { status, isRunning: fieldOf(response, "Running") === true };
}

/** Also returns if the check is removed, or if Docker is down or has forgotten the program. */
async function waitForExit(ports: RunDependencies, container: string, id: string, limits: RunLimits): Promise<void> {
  while (!limits.cancel.aborted) {
    const mayRun = await inspect(createDockerClient(ports, container, limits), id).then(
      ({ isRunning }) => isRunning,
      (error: unknown) => hasErrorCode(error, "timeout"),
    );
    if (!mayRun) return;
    await pause(ports.clock, overduePollInterval, limits.cancel);
  }
}

function posted(body: object): Partial<HttpClientRequest> {
  return { method: "POST", body: utf8(JSON.stringify(body)) };
}

/** Asks the daemon that DOCKER_HOST names. All questions together have the time of the check. */
function createDockerClient(
  { clock, httpClient, host }: RunDependencies,
  container: string,
  { timeout, cancel, onResourceWait }: RunLimits,
): DockerClient {
  const { url, ...socket } = daemonAt(
    host?.env["DOCKER_HOST"] || host?.dockerHost || usualHost,
    Boolean(host?.env["DOCKER_TLS_VERIFY"]),
  );
  const endsAt = clock.monotonic() + timeout;
  return async (task, path, given) => {
    const request: HttpClientRequest = {
      method: "GET",
      url: url + path,
      ...socket,
      headers: { Host: "docker", "Content-Type": "application/json" },
      timeout: Math.max(1, endsAt - clock.monotonic()),
      closeAfter: true,
      cancel,
      onResourceWait,
      ...given,
    };
    const response = await httpClient?.request(request).catch((error: unknown) => {
      const code = error instanceof AgentError ? error.code : "connection-refused";
      throw new AgentError(code, {
        message: `${task} exec failed for container ${container}: ${messageOf(error)}`,
        cause: error,
      });
    });
    if (response?.status === (task === "create" ? 201 : 200)) return response;
    throw rejected(failureMessage(task, container, path, response));
  };
}

/** "unix:///path", "npipe:////./pipe/name" or "tcp://host:port". */
function daemonAt(dockerHost: string, wantsTls: boolean): Pick<HttpClientRequest, "url" | "socketPath"> {
  const [, scheme, address] = /^([^:]*):\/\/(.*)$/.exec(dockerHost) ?? [];
  if (address === undefined) throw badRequest(`unable to parse docker host \`${dockerHost}\``);
  if (scheme === "npipe") return { url: "http://docker", socketPath: address.replaceAll("/", "\\") };
  if (scheme === "unix") return { url: `http://${encodeURIComponent(address)}`, socketPath: address };
  if (wantsTls || scheme === "https" || scheme === "ssh")
    throw badRequest("Docker checks cannot use TLS or SSH. Set DOCKER_HOST to the daemon's socket");
  return { url: `http://${address}` };
}

function failureMessage(task: Task, container: string, path: string, response: HttpClientResponse | undefined): string {
  const status = response?.status;
  if (status === 404 && task === "create") return `create exec failed for unknown container ${container}`;
  if (status === 404) return `${task} exec failed for container ${container}: invalid exec id ${path.split("/")[2]}`;
  if (status === 409 && task !== "inspect") return `${task} exec failed since container ${container} is paused or stopped`;
  return `${task} exec failed for container ${container} with status ${status}: ${text(response?.body ?? emptyBytes)}`;
}

function fieldOf({ body }: HttpClientResponse, name: "Id" | "ExitCode" | "Running"): unknown {
  try {
    return (JSON.parse(text(body)) as Readonly<Record<string, unknown>>)[name];
  } catch (error) {
    throw new AgentError("rejected", { message: `Docker's response cannot be parsed: ${messageOf(error)}`, cause: error });
  }
}
