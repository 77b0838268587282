/** Puts together the main thread's side of `read_threads`. Other agents never load this. */
import { Replicas } from "../../core/agent/replicas/replicas.ts";
import { SharedPorts } from "../../core/front/front.ts";
import { fronts } from "../../core/plugin/listening.ts";
import type { ExtensionPoint, Plugin, PluginContext } from "../../core/plugin/plugin.ts";
import type { Clock } from "../../core/ports/clock.ts";
import type { Crypto } from "../../core/ports/crypto.ts";
import type { Threads } from "../../core/ports/threads.ts";
import { inTime } from "../../core/time/in-time.ts";
import { assert } from "../../core/types/errors.ts";
import type { Millis } from "../../core/types/ids.ts";
import { dnsEntrances } from "../../plugins/dns/plugin.ts";
import { answerForwardedQuestions } from "../../plugins/dns/replica.ts";
import { httpRoutes } from "../../plugins/http/extension.ts";
import { httpEntrances } from "../../plugins/http/listener.ts";
import { answerForwardedRequests } from "../../plugins/http/threads/forwarded.ts";
import { threadRoutes } from "../../plugins/http/threads/routes.ts";
import type { RootLogger } from "../shared/logger.ts";
import type { MetricsReader } from "../shared/metrics.ts";
import { receiveTelemetry } from "./thread-telemetry.ts";

/** A request for metrics waits so long for a busy thread. Its numbers then count later. */
const collectMax: Millis = 100;

interface MainRuntime {
  readonly clock: Clock;
  readonly crypto: Crypto;
  readonly logger: RootLogger;
  readonly metrics: MetricsReader;
}

/** Give both to the agent. The plugin connects the replicas with the plugins for HTTP and DNS. */
export function composeThreads(runtime: MainRuntime, threads: Threads, count: number): { replicas: Replicas; plugin: Plugin } {
  const { clock, crypto, metrics } = runtime;
  const replicas = new Replicas({
    threads,
    count,
    clock,
    crypto,
    metrics,
    logger: runtime.logger.child("agent").child("threads"),
  });
  const setup = (context: PluginContext<undefined>): void => {
    const ports = new SharedPorts({ clock, logger: context.logger });
    const telemetryBySlot = new Map<number, { collect(): Promise<void> }>();
    replicas.onThread((link, slot) => {
      telemetryBySlot.set(slot, receiveTelemetry(link, runtime));
      answerForwardedRequests(link, clock, () => entranceOf(context, httpEntrances));
      answerForwardedQuestions(link, (...question) => entranceOf(context, dnsEntrances)(...question));
      ports.add(link);
    });
    context.extend(fronts, {
      open: (offer) => ports.open(offer),
      async collectMetrics() {
        const collected = Promise.all([...telemetryBySlot.values()].map((telemetry) => telemetry.collect()));
        await inTime(clock, collectMax, collected).catch(() => {});
      },
    });
    for (const route of threadRoutes(context.agent, replicas)) context.extend(httpRoutes, route);
  };
  return { replicas, plugin: { name: "threads", setup } };
}

function entranceOf<Entrance>(context: PluginContext<undefined>, point: ExtensionPoint<Entrance>): Entrance {
  const [entrance] = context.extensions(point);
  assert(entrance !== undefined, "a replica listens only for a plugin that has an entrance");
  return entrance;
}
