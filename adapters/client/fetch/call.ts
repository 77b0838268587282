/** One call by service name, with all its attempts. */
import { ConsulError, isTemporary } from "../errors.ts";
import { abortable, pause } from "../waiting.ts";
import { type Endpoint, hashKeyOf, pickEndpoint } from "./balancer.ts";
import type { Discovery, TargetEndpoints } from "./discovery.ts";
import { applyHeaderModifiers, type RoutePlan, type Target } from "./routing.ts";
import {
  fetchAtMostOnce,
  toRequestInit,
  isConnectFailure,
  isReplayable,
  type MeshSender,
  type ConnectionProbe,
} from "./sending.ts";

const retriesDefault = 3;
const retriesMax = 10;
/** The longest pause before an instance gets the same request again. */
const repeatPauseMax = 50;
/** `fetch` has no time limit for connecting alone. So an instance this quiet is probed first. */
const quietMax = 1000;
/** RFC 9110, section 9.2.2. */
const idempotentMethods = new Set(["GET", "HEAD", "OPTIONS", "PUT", "DELETE"]);

interface Caller {
  readonly discovery: Discovery;
  readonly mesh: MeshSender | undefined;
  readonly probe: ConnectionProbe | undefined;
  readonly plaintext: readonly string[];
}

interface Call {
  readonly url: URL;
  readonly method: string;
  readonly plan: RoutePlan;
  readonly init: RequestInit;
  readonly tried: Endpoint[];
}

interface Choice {
  readonly service: string;
  readonly endpoint: Endpoint;
  readonly mesh: MeshSender | undefined;
}

export async function fetchService(caller: Caller, input: string | URL | Request, given: RequestInit = {}): Promise<Response> {
  const url = urlOf(input instanceof Request ? input.url : input);
  if (given.redirect && given.redirect !== "manual")
    throw new ConsulError("invalid", 'A call by service name follows no redirect. Leave out "redirect", or make it "manual"');
  const init = input instanceof Request ? await toRequestInit(new Request(input, given)) : given;
  const method = init.method?.toUpperCase() ?? "GET";
  init.signal?.throwIfAborted();
  const router = await unlessAborted(caller.discovery.router(url.hostname), init.signal);
  const plan = router({ url, method, headers: init.headers });
  const sent: RequestInit = { ...init, redirect: "manual" };
  if (plan.changes.length > 0) sent.headers = applyHeaderModifiers(init.headers, plan.changes, "RequestHeaders");
  const timer = plan.timeout > 0 ? limitTime(sent, plan.timeout, url.hostname) : undefined;
  try {
    const response = await attempts(caller, { url, method, plan, init: sent, tried: [] });
    if (!plan.changes.some(({ ResponseHeaders }) => ResponseHeaders)) return response;
    const { body, status, statusText } = response;
    const headers = applyHeaderModifiers(response.headers, plan.changes, "ResponseHeaders");
    return new Response([204, 205, 304].includes(status) ? null : body, { status, statusText, headers });
  } finally {
    clearTimeout(timer);
  }
}

function urlOf(input: string | URL): URL {
  try {
    const url = new URL(input);
    if ((url.protocol === "http:" || url.protocol === "https:") && !url.port && !url.username && !url.password) return url;
  } catch {
    // The error below does not quote the URL, which may hold a secret.
  }
  throw new ConsulError("invalid", 'The URL of a call must look like "http://SERVICE/path", without port or credentials');
}

function unlessAborted<Result>(result: Result | Promise<Result>, signal: RequestInit["signal"]): Result | Promise<Result> {
  return signal && result instanceof Promise ? abortable(result, signal) : result;
}

function limitTime(init: RequestInit, timeout: number, name: string): ReturnType<typeof setTimeout> {
  const limit = new AbortController();
  // The caller's signal must also reach the body, which is read after the call has returned.
  init.signal = init.signal ? AbortSignal.any([init.signal, limit.signal]) : limit.signal;
  const expire = () => limit.abort(new ConsulError("unavailable", `"${name}" exceeded its RequestTimeout of ${timeout} ms`));
  return setTimeout(expire, Math.min(timeout, 2 ** 31 - 1));
}

async function attempts(caller: Caller, call: Call): Promise<Response> {
  const { url, method, plan, init, tried } = call;
  const { signal } = init;
  const retries = isReplayable(init.body) ? Math.min(plan.destination?.NumRetries || retriesDefault, retriesMax) : 0;
  const isIdempotent = idempotentMethods.has(method);
  const path = (plan.path ?? url.pathname) + url.search;
  const plain = isIdempotent ? fetch : fetchAtMostOnce;
  for (;;) {
    const { service, endpoint, mesh } = await unlessAborted(choose(caller, call), signal);
    if (tried.includes(endpoint)) await pause(Math.random() * repeatPauseMax, signal ?? undefined);
    const secure = mesh && (await unlessAborted(mesh.prepare(), signal));
    const isLast = tried.push(endpoint) > retries;
    const request = secure && new Request(`https://${url.hostname}${path}`, init);
    endpoint.active++;
    try {
      if (!secure && caller.probe && performance.now() - endpoint.respondedAt > quietMax)
        endpoint.probing ??= caller.probe(endpoint, plan.connectTimeout).finally(() => (endpoint.probing = undefined));
      if (endpoint.probing) await unlessAborted(endpoint.probing, signal);
      const plainUrl = `http://${endpoint.host}${path}`;
      const response = await (request ? secure(service, endpoint, request, plan.connectTimeout) : plain(plainUrl, init));
      endpoint.respondedAt = performance.now();
      if (response.status >= 500) endpoint.fail();
      else endpoint.succeed();
      if (isLast || !isIdempotent || !isRetryableStatus(plan, response.status)) return response;
      response.body?.cancel().catch(() => {});
    } catch (cause) {
      if (signal?.aborted) {
        if (signal.reason?.name === "TimeoutError" || isTemporary(signal.reason)) endpoint.fail();
        throw signal.reason;
      }
      const isUnsent = mesh ? mesh.isConnectFailure(cause) : isConnectFailure(cause);
      // `fetch` rejects bad arguments and broken connections alike. This throws for the former.
      if (!isUnsent) new Request(url, isReplayable(init.body) ? init : { ...init, body: null });
      if (isUnsent) endpoint.eject();
      else endpoint.fail();
      if (isLast || !(isUnsent || isIdempotent)) {
        const outcome = isUnsent ? "could not connect" : "failed, but the request may have arrived";
        throw new ConsulError("unavailable", `${method} to "${service}" at ${endpoint.host} ${outcome} (${cause})`, { cause });
      }
    } finally {
      endpoint.active--;
    }
  }
}

function isRetryableStatus({ destination }: RoutePlan, status: number): boolean {
  if (!destination) return false;
  const { RetryOn: conditions = [], RetryOnStatusCodes: statuses = [] } = destination;
  return (
    statuses.includes(status) ||
    (status >= 500 && conditions.includes("5xx")) ||
    (status >= 502 && status <= 504 && conditions.includes("gateway-error")) ||
    (status === 409 && conditions.includes("retriable-4xx"))
  );
}

/**
 * Picks from the first target that has an instance which is neither ejected nor tried. If none has,
 * such an instance is still better than an error.
 */
async function choose(caller: Caller, { url, plan, init, tried }: Call): Promise<Choice> {
  const key = hashKeyOf(plan.balancer, url, init.headers);
  const now = performance.now();
  let fallback: (Omit<Choice, "endpoint"> & { readonly endpoints: readonly Endpoint[]; readonly isTried: boolean }) | undefined;
  let explain: (() => Promise<unknown>) | undefined;
  for (const target of plan.targets) {
    const service = target.Service;
    const mesh = url.protocol === "http:" && caller.plaintext.includes(service) ? undefined : caller.mesh;
    let instances: TargetEndpoints;
    try {
      instances = await instancesOf(caller, target, url, mesh);
    } catch (error) {
      if (!isTemporary(error) && target === plan.targets[0]) throw error;
      explain ??= async () => error;
      continue;
    }
    const { healthy } = instances;
    const untried = tried.length === 0 ? healthy : healthy.filter((endpoint) => !tried.includes(endpoint));
    const usable = untried.filter(({ ejectedUntil }) => ejectedUntil <= now);
    if (usable.length > 0) return { service, mesh, endpoint: pickEndpoint(usable, plan.balancer?.Policy, key) };
    const isTried = untried.length === 0;
    if (healthy.length > 0 && (!fallback || (fallback.isTried && !isTried)))
      fallback = { service, mesh, isTried, endpoints: isTried ? healthy : untried };
    explain ??= () => caller.discovery.explain(target, instances, mesh ? "connect" : "service");
  }
  if (!fallback) throw await explain?.();
  return { ...fallback, endpoint: pickEndpoint(fallback.endpoints, plan.balancer?.Policy, key) };
}

async function instancesOf(
  { discovery }: Caller,
  target: Target,
  url: URL,
  mesh: MeshSender | undefined,
): Promise<TargetEndpoints> {
  const { Service, Peer } = target;
  if (Peer) throw new ConsulError("unavailable", `"${Service}" is in the peer "${Peer}", and calls cannot pass mesh gateways`);
  if (mesh) return discovery.instances(target, "connect");
  const advice = 'Give createClient the option "as", on Node, Bun or Deno';
  if (url.protocol === "https:") throw new ConsulError("invalid", `"https://${url.hostname}" needs mutual TLS. ${advice}`);
  const lookups = [discovery.instances(target, "service"), discovery.isInMesh(target)] as const;
  const [instances, isInMesh] = lookups.some((lookup) => lookup instanceof Promise) ? await Promise.all(lookups) : lookups;
  if (!isInMesh) return instances;
  throw new ConsulError("invalid", `"${Service}" is in the mesh. ${advice}, and do not list the service in "plaintext"`);
}
