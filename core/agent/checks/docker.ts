/**
 * A program that runs inside a container. Docker's API starts it, as `docker exec` does.
 *
 *   create ──its ID──► start: the output ──► inspect: the exit code
 */
import type { CheckDefinition } from "../../config/definitions/definitions.ts";
import type { HttpClientRequest, HttpClientResponse } from "../../ports/mod.ts";
import { type Bytes, concat, emptyBytes, text, utf8 } from "../../types/bytes.ts";
import { AgentError, badRequest, messageOf, rejected } from "../../types/errors.ts";
import type { CheckOutcome } from "./checks.ts";
import { keepBack, scriptOutput } from "./output.ts";
import { exitStatus, failed, type RunLimits, type RunPorts, unavailable } from "./runs.ts";

const usualHost = "unix:///var/run/docker.sock";
/** Docker's own answers are short. */
const answerBytesMax = 65_536;

type Task = "create" | "start" | "inspect";
type Ask = (task: Task, path: string, given: Partial<HttpClientRequest>) => Promise<HttpClientResponse>;

/** Never rejects. The texts are Consul's. */
export async function runDocker(ports: RunPorts, definition: CheckDefinition, limits: RunLimits): Promise<CheckOutcome> {
  if (ports.httpClient === undefined) return unavailable("Docker");
  const { dockerContainerId: container, args } = definition;
  let kept: Bytes = emptyBytes;
  let bytesTotal = 0;
  const receive = (piece: Bytes): void => {
    bytesTotal += piece.length;
    kept = keepBack(concat([kept, piece]), limits.outputBytesMax);
  };
  const streams = { AttachStdin: false, AttachStdout: true, AttachStderr: true, Tty: false };
  try {
    const ask = askerOf(ports, container, limits);
    const wanted = { ...posted({ ...streams, Cmd: args }), responseBytesMax: answerBytesMax };
    const created = await ask("create", `/containers/${encodeURIComponent(container)}/exec`, wanted);
    const id = String(fieldOf(created, "Id"));
    await ask("start", `/exec/${id}/start`, { ...posted({ Detach: false, Tty: true }), receive });
    const ended = await ask("inspect", `/exec/${id}/json`, { method: "GET", responseBytesMax: answerBytesMax });
    const code = Number(fieldOf(ended, "ExitCode"));
    return { status: exitStatus(code), output: scriptOutput(kept, bytesTotal), certain: false };
  } catch (error) {
    return failed(error, false);
  }
}

function posted(body: object): Partial<HttpClientRequest> {
  return { method: "POST", body: utf8(JSON.stringify(body)) };
}

/** Asks the daemon that DOCKER_HOST names. All questions together have the time of the check. */
function askerOf({ clock, httpClient, host }: RunPorts, container: string, { timeout, cancel }: RunLimits): Ask {
  const { url, ...socket } = daemonAt(host?.env["DOCKER_HOST"] || usualHost);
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
      ...given,
    };
    const answer = await httpClient?.request(request).catch((error: unknown) => {
      const code = error instanceof AgentError ? error.code : "connection-refused";
      throw new AgentError(code, {
        message: `${task} exec failed for container ${container}: ${messageOf(error)}`,
        cause: error,
      });
    });
    if (answer?.status === (task === "create" ? 201 : 200)) return answer;
    throw rejected(refusal(task, container, path, answer));
  };
}

/** "unix:///path", or "tcp://host:port". */
function daemonAt(dockerHost: string): Pick<HttpClientRequest, "url" | "socketPath"> {
  const [, scheme, place] = /^([^:]*):\/\/(.*)$/.exec(dockerHost) ?? [];
  if (place === undefined) throw badRequest(`unable to parse docker host \`${dockerHost}\``);
  return scheme === "unix" ? { url: `http://${encodeURIComponent(place)}`, socketPath: place } : { url: `http://${place}` };
}

function refusal(task: Task, container: string, path: string, answer: HttpClientResponse | undefined): string {
  const status = answer?.status;
  if (status === 404 && task === "create") return `create exec failed for unknown container ${container}`;
  if (status === 404) return `${task} exec failed for container ${container}: invalid exec id ${path.split("/")[2]}`;
  if (status === 409 && task !== "inspect") return `${task} exec failed since container ${container} is paused or stopped`;
  return `${task} exec failed for container ${container} with status ${status}: ${text(answer?.body ?? emptyBytes)}`;
}

function fieldOf({ body }: HttpClientResponse, name: "Id" | "ExitCode"): unknown {
  try {
    return (JSON.parse(text(body)) as Readonly<Record<string, unknown>>)[name];
  } catch (error) {
    throw new AgentError("rejected", { message: `Docker's response cannot be parsed: ${messageOf(error)}`, cause: error });
  }
}
