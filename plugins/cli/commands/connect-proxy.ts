/** `consul connect proxy`: flags, banner and signals around proxy/proxy.ts. */

import { messageOf } from "../../../core/base/errors/errors.ts";
import { sameName } from "../../../core/base/text/names.ts";
import type { Cancel } from "../../../core/base/types/cancel.ts";
import { invalidLogLevelMessage, parseLogLevel } from "../../../core/config/log-level.ts";
import { formatAddress } from "../../../core/ports/net.ts";
import { CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import type { AgentHttpTransport } from "../../../core/state/connect/mesh/link.ts";
import { openApi } from "../api/api.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { type Call, CommandError, defineCommand, orFail, printLine } from "../command.ts";
import { listFlag, switchFlag, textFlag } from "../flags.ts";
import { createAgentLink, registrationPath } from "../proxy/link.ts";
import { type ProxyPlan, type ProxyRegistration, planOfFlags, planOfRegistration } from "../proxy/plan.ts";
import { MeshProxy } from "../proxy/proxy.ts";
import { stayRegistered } from "../proxy/registration.ts";
import type { ProxyOptions } from "../proxy/relay.ts";

const flags = {
  "sidecar-for": { ...textFlag("Run the registered sidecar of this service.", "id"), env: "CONNECT_SIDECAR_FOR" },
  "proxy-id": { ...textFlag("Run the proxy that is registered with this ID.", "id"), env: "CONNECT_PROXY_ID" },
  service: textFlag("Act as this service, and take the configuration from flags.", "name"),
  upstream: listFlag("Expose an upstream service on a local port. NAME.query is a prepared query.", "name:[host:]port"),
  listen: textFlag("Accept connections from the mesh here. Needs -service-addr.", "address"),
  "service-addr": textFlag("Address of the local program that gets those connections.", "address"),
  register: switchFlag("Register the proxy while it runs. Needs -service and -listen."),
  "register-id": textFlag("A suffix for the registered ID, to distinguish several proxies.", "suffix"),
  "log-level": { kind: "string", initial: "INFO", placeholder: "level", help: "TRACE, DEBUG, INFO, WARN or ERROR." },
  "log-json": switchFlag("Write the log as JSON."),
  "pprof-addr": textFlag("Has no effect, because only Go has pprof.", "address"),
  "pprof-timeout": textFlag("Has no effect, like -pprof-addr.", "duration"),
  ...clientAndServerFlags,
} as const;

export const command = defineCommand({
  usage: "consul connect proxy [options]",
  description: `
Runs a proxy until interrupted, so that an unmodified program can take part in the service mesh. The proxy accepts mutual TLS
from the services that intentions allow, and offers other services at local ports.

Its token needs service:write for its own service, and service:read and node:read for the instances of its upstreams.`,
  examples: [
    { purpose: "Run the sidecar that is registered with web", line: "consul connect proxy -sidecar-for web" },
    { purpose: "Reach db at port 8181, as web", line: "consul connect proxy -service web -upstream db:8181" },
    { purpose: "Offer a program as db", line: "consul connect proxy -service db -service-addr :5432 -listen :8443 -register" },
  ],
  flags,
  logModule: "proxy",
  allowsOverrides: true,
  run,
});

type ProxyCall = Call<typeof flags>;

const labelWidth = 22;

/** With -log-json, errors go to the log, so that every line of the output is JSON. */
async function run(call: ProxyCall): Promise<number> {
  const { proxy } = call.context;
  if (!call.flags["log-json"] || proxy === undefined) return runProxy(call);
  proxy.startLog({ level: parseLogLevel(call.flags["log-level"]) ?? "info", json: true });
  try {
    return await runProxy(call);
  } catch (error) {
    proxy.logger.child("proxy").log("error", withoutLayout(messageOf(error)));
    return 1;
  }
}

/** Prints a line of the banner. With -log-json, it is logged instead. */
function announce({ context, flags }: ProxyCall, line: string): void {
  if (flags["log-json"]) context.proxy?.logger.child("proxy").log("info", withoutLayout(line));
  else printLine(context, line);
}

const withoutLayout = (line: string): string => line.replace(/^==> /, "").trim();

async function runProxy(call: ProxyCall): Promise<number> {
  const { context, flags } = call;
  const { host, clock } = context;
  const level = parseLogLevel(flags["log-level"]);
  if (level === undefined) throw new CommandError(`==> ${invalidLogLevelMessage(flags["log-level"])}`);
  if (context.proxy === undefined) throw new CommandError("This runtime cannot run a proxy, because it has no sockets.");
  const logger = context.proxy.logger.child("proxy");
  const parts = { ...context.proxy, clock, logger, link: createAgentLink(await openApi(call), clock, logger) };

  announce(call, "==> Consul Connect proxy starting...");
  const source = await configure(call, parts.link).catch((error: unknown) => {
    throw new CommandError(`==> Error preparing configuration: ${messageOf(error)}`);
  });
  if (flags.register && (typeof source === "string" || flags.listen === ""))
    throw new CommandError("==> Failed initializing registration: -register may only be specified with -service and -listen");
  if (!flags["log-json"]) {
    printLine(context, "\n==> Log data will now stream in as it occurs:\n");
    context.proxy.startLog({ level, json: false });
  }
  if (flags["pprof-addr"] !== "") logger.log("warn", "-pprof-addr has no effect. Use the inspector of the runtime");

  const stop = new CancelSource();
  for (const signal of ["SIGINT", "SIGTERM"] as const) host.onSignal(signal, () => stop.abort(), stop);
  const proxy = new MeshProxy(parts, stop);
  try {
    if (typeof source === "string") await followRegistration(parts, proxy, source, stop);
    else await followFlags(parts, proxy, { ...flags, plan: source }, stop);
  } catch (error) {
    if (!stop.aborted) throw new CommandError(`==> Failed running proxy: ${messageOf(error)}`);
  } finally {
    stop.abort();
    await proxy.close();
    announce(call, "==> Consul Connect proxy shutdown");
  }
  return 0;
}

/** Prints the banner. Resolves with the plan of the flags, or with the ID of a registration. */
async function configure(call: ProxyCall, link: AgentHttpTransport): Promise<ProxyPlan | string> {
  const { context, flags } = call;
  const show = (label: string, value: string): void => announce(call, `${label.padStart(labelWidth)}: ${value}`);
  const givenId = flags["proxy-id"] || context.host.env["CONNECT_PROXY_ID"];
  const parent = flags["sidecar-for"] || context.host.env["CONNECT_SIDECAR_FOR"] || "";
  if (givenId || parent) {
    const id = givenId || (await sidecarOf(link, parent));
    show("Configuration mode", "Agent API");
    if (!givenId) show("Sidecar for ID", parent);
    show("Proxy ID", id);
    return id;
  }
  const plan = planOfFlags(flags);
  show("Configuration mode", "Flags");
  show("Service", plan.service);
  for (const { kind, at, to } of plan.listeners) if (kind === "upstream") show("Upstream", `${to.name} => ${formatAddress(at)}`);
  show("Public listener", flags.listen === "" ? "Disabled" : `${flags.listen} => ${flags["service-addr"]}`);
  return plan;
}

async function sidecarOf(link: AgentHttpTransport, parent: string): Promise<string> {
  const pending = link.send({ method: "GET", path: "/v1/agent/services" }) as Promise<Record<string, ProxyRegistration>>;
  const ids = Object.values(await orFail(`Failed looking up sidecar proxy info for ${parent}`, pending))
    .filter((one) => one.Kind === "connect-proxy" && sameName(one.Proxy?.DestinationServiceID ?? "", parent))
    .map(({ ID }) => ID);
  if (ids[0] === undefined) throw new CommandError(`No sidecar proxy registered for ${parent}`);
  if (ids.length === 1) return ids[0];
  const advice = `Start proxy with -proxy-id and one of the following IDs: ${ids.join(", ")}`;
  throw new CommandError(`More than one sidecar proxy registered for ${parent}.\n    ${advice}`);
}

/** A fault of the first plan ends the proxy. A later one must not end its connections. */
async function followRegistration(options: ProxyOptions, proxy: MeshProxy, id: string, stop: Cancel): Promise<void> {
  let hasStarted = false;
  for await (const registered of options.link.watch(registrationPath + id, stop)) {
    try {
      const plan = planOfRegistration(registered as ProxyRegistration);
      await (hasStarted ? proxy.follow(plan) : start(options, proxy, plan));
      hasStarted = true;
    } catch (error) {
      if (!hasStarted || stop.aborted) throw error;
      options.logger.log("error", "Keeping the earlier configuration", { error: messageOf(error) });
    }
  }
}

async function followFlags(
  options: ProxyOptions,
  proxy: MeshProxy,
  { plan, register, "register-id": suffix }: ProxyCall["flags"] & { readonly plan: ProxyPlan },
  stop: Cancel,
): Promise<void> {
  const stopped = new Promise<void>((resolve) => stop.addEventListener("abort", resolve));
  await start(options, proxy, plan);
  const at = plan.listeners.find(({ kind }) => kind === "inbound")?.at;
  await (register && at ? stayRegistered(options, { service: plan.service, suffix, at }, stop) : stopped);
}

async function start({ logger }: ProxyOptions, proxy: MeshProxy, plan: ProxyPlan): Promise<void> {
  const errors = await proxy.follow(plan);
  if (errors.length > 0) throw new CommandError(errors.join("; "));
  logger.log("info", "Proxy loaded config and ready to serve");
}
