/**
 * The rendezvous server: agents leave their address here, and learn those of the others.
 *
 *   request ──► rate ──► size ──► /v1/admin/…            the admin's token ──► tokens.ts
 *                            ├──► /v1/redeem             a join code ──► join-codes.ts
 *                            └──► /v1/infrastructures/…  a token of tokens.ts ──► leases.ts
 *
 * An answer is sent only when its change is durable. No secret is stored or logged.
 *
 *   extension.ts                           the exports of `proconsul/rendezvous`
 *   parts.ts, request.ts, secrets.ts       shared by the routes
 *   limits.ts                              the bounds, the rate, and the queue of writes
 *   table.ts, storage.ts, file-storage.ts  records in memory, and where they last
 *   client.ts                              the caller's side
 */
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { HTTPException } from "hono/http-exception";
import { AgentError, messageOf } from "../../../core/types/errors.ts";
import { joinCodeRoutes } from "./join-codes.ts";
import { Leases, leaseRoutes } from "./leases.ts";
import { defaultLimits, type Limits, rateLimiter, writeQueue } from "./limits.ts";
import type { App, RouteDependencies } from "./parts.ts";
import { bearerOf, httpException } from "./request.ts";
import { hashOf, isStrongSecret, matchesHash } from "./secrets.ts";
import type { RendezvousStorage } from "./storage.ts";
import { openTable } from "./table.ts";
import { Tokens, tokenRoutes } from "./tokens.ts";

export interface RendezvousOptions {
  readonly storage: RendezvousStorage;
  /** Opens /v1/admin/. At least 16 characters. Without it, those routes refuse everybody. */
  readonly adminToken?: string | undefined;
  /** Default: one line of JSON on the console. */
  readonly audit?: RouteDependencies["audit"];
  readonly limits?: Partial<Limits>;
  readonly now?: RouteDependencies["now"];
  /** Default: `performance.now`. */
  readonly monotonic?: RouteDependencies["monotonic"];
}

export interface Rendezvous {
  /** `from` is the client's IP address. Clients without one share a single rate limit. */
  readonly fetch: (request: Request, from?: string | null) => Promise<Response>;
}

const bodyBytesMax = 8192;

/** Reads the storage, and rejects if that fails. Rejects with `config-invalid` at a bad option. */
export async function createRendezvous(options: RendezvousOptions): Promise<Rendezvous> {
  const { storage, adminToken, now = Date.now, monotonic = () => performance.now() } = options;
  if (adminToken !== undefined && !isStrongSecret(adminToken)) {
    const message = 'The admin token must have 16 to 512 characters and no spaces. "consul keygen" makes a good one.';
    throw new AgentError("config-invalid", { message });
  }
  const limits = { ...defaultLimits, ...options.limits };
  const audit = options.audit ?? ((event, fields) => console.log(JSON.stringify({ event, ...fields })));
  const parts: RouteDependencies = { storage, limits, now, monotonic, audit, serially: writeQueue(limits) };
  const app = guardedApp(parts, adminToken && (await hashOf(adminToken)));
  const tokens = new Tokens(parts, await openTable(storage, "tokens"));
  leaseRoutes(app, parts, tokens, new Leases(parts, tokens, await openTable(storage, "leases")));
  app.get("/v1/health", (context) => context.json({ status: "ok" }));
  await joinCodeRoutes(app, parts, tokens);
  tokenRoutes(app, parts, tokens);
  // Runtimes that take this function as their handler pass objects of their own in second place.
  return { fetch: async (request, from) => app.fetch(request, { from: typeof from === "string" ? from : "unknown" }) };
}

function guardedApp({ limits, monotonic, audit }: RouteDependencies, adminHash: string | undefined): App {
  const app: App = new Hono();
  const admit = rateLimiter(limits, monotonic);
  app.use((context, next) => {
    context.header("Cache-Control", "no-store");
    admit(context.env.from);
    return next();
  });
  const tooLarge = { error: `The body may have at most ${bodyBytesMax} bytes.` };
  app.use(bodyLimit({ maxSize: bodyBytesMax, onError: (context) => context.json(tooLarge, 413) }));
  app.use("/v1/admin/*", async (context, next) => {
    if (!(await matchesHash(bearerOf(context), adminHash)))
      throw httpException(401, "This needs the rendezvous server's admin token.");
    return next();
  });
  app.notFound((context) => context.json({ error: "This rendezvous server for Consul agents has no such route." }, 404));
  app.onError((error, context) => {
    const { from } = context.env;
    if (!(error instanceof HTTPException)) {
      audit("failed", { error: messageOf(error), from });
      return context.json({ error: "The rendezvous server failed. Its log has the reason." }, 500);
    }
    if (error.status === 401) {
      audit("refused", { from });
      context.header("WWW-Authenticate", "Bearer");
    }
    if (error.status === 429) context.header("Retry-After", "1");
    return context.json({ error: error.message }, error.status);
  });
  return app;
}
