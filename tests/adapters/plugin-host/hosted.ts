/** Runs a plugin in a real plugin host, but in virtual time and with a scripted HTTP API. */
import { linkedAbortController } from "../../../adapters/client/waiting.ts";
import { preparePlugins } from "../../../adapters/composition/user-plugins.ts";
import type { Plugin, PluginContext } from "../../../adapters/plugin-host/mod.ts";
import type { WarningType } from "../../../core/base/warnings/warnings.ts";
import type { PluginSettings } from "../../../core/config/plugins.ts";
import { createHooks } from "../../../core/interfaces/plugin/hooks.ts";
import { PluginHost } from "../../../core/interfaces/plugin/host.ts";
import type { InternalPlugin } from "../../../core/interfaces/plugin/plugin.ts";
import type { Logger } from "../../../core/ports/mod.ts";
import { fromResponse } from "../../../plugins/http/fetch-request.ts";
import { type ClientCall, inProcessHttpApiPoint } from "../../../plugins/http/route.ts";
import { assert } from "../../support/harness.ts";
import { settle, VirtualClock } from "../../support/virtual-clock.ts";

interface HostedOptions {
  readonly settings?: PluginSettings;
  readonly without?: readonly string[];
  readonly plugin?: Partial<Plugin>;
}

/** Sets the plugin "subject" up. It runs after `start`. */
export async function hosted(setup: NonNullable<Plugin["setup"]>, { settings = {}, without = [], plugin }: HostedOptions = {}) {
  const clock = new VirtualClock();
  const logged: Readonly<Record<string, unknown>>[] = [];
  const logger: Logger = {
    log: (level, _, fields) => void (level === "error" && logged.push({ ...fields })),
    enabled: () => true,
    child: () => logger,
  };
  const runtime = { clock, logger } as never;
  const hooks = createHooks((_, error) => assert.fail(String(error)));
  const warnings = new Map<string, WarningType & { readonly cause: string }>();
  const sink = {
    raise: (type: WarningType, cause: string) => warnings.set(type.code, { ...type, cause }),
    clear: ({ code }: WarningType) => warnings.delete(code),
  };
  const entries = [{ module: "subject", ...settings }];
  const config = {
    plugins: entries,
    nodeName: "n1",
    advertiseAddr: "10.0.0.1",
    datacenter: "dc1",
    server: true,
    domain: "consul.",
    altDomain: "",
  };

  const api = { requests: [] as Request[], respond: (_request: Request): Response | Promise<Response> => Response.json(true) };
  async function call({ method, url, token, body, cancel }: ClientCall) {
    const request = new Request(url.origin + url.pathname + url.search, {
      method,
      headers: token ? { "X-Consul-Token": token } : {},
      body: body.length > 0 ? body.slice() : null,
      signal: linkedAbortController(cancel).signal,
    });
    api.requests.push(request);
    return fromResponse(await api.respond(request), false);
  }
  const http: InternalPlugin = {
    kind: "internal",
    name: "http",
    setup: ({ extend }) => extend(inProcessHttpApiPoint, { call } as never),
  };

  let context: PluginContext | undefined;
  const subject: Plugin = {
    name: "subject",
    ...plugin,
    setup(given) {
      context = given;
      return setup(given);
    },
  };
  const { plugins, waitForStart } = await preparePlugins({
    runtime,
    without,
    plugins: [subject, http],
    entries,
    loadModules: () => assert.fail("no module is named"),
    applyOverrides: (all) => all,
  });
  const agent = { config, nodeId: "id", warnings: sink } as never;
  const host = new PluginHost({ plugins, runtime, agent, hooks, logger, sections: {}, rpc: {} as never, server: undefined });
  await host.setUp();

  async function pass(time: number): Promise<void> {
    await settle();
    await clock.advance(time);
  }
  async function start(): Promise<void> {
    await host.start();
    await pass(0);
  }
  async function stop(): Promise<void> {
    void host.drain();
    await pass(0);
  }
  const status = () => host.statuses().at(-1)!;
  const lastError = () => status().lastError?.message ?? "";
  return {
    config,
    clock,
    host,
    hooks,
    api,
    warnings,
    logged,
    context: context!,
    waitForStart,
    pass,
    start,
    stop,
    status,
    lastError,
  };
}

export async function running(...args: Parameters<typeof hosted>) {
  const plugin = await hosted(...args);
  await plugin.start();
  return plugin;
}
