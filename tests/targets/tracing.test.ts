/** The built `proconsul/client` under OpenTelemetry's instrumentation of node:http and undici. */
import { createSite } from "../adapters/fetch/suite.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, it } from "../support/harness.ts";
import { root, run, toolModules } from "../support/program.ts";
import { waitLimit } from "../support/wait-limit.ts";

const modules = toolModules("opentelemetry");

const program = `
const { subscribe } = require("node:diagnostics_channel");
const { context, propagation, trace } = require("@opentelemetry/api");
const { AsyncLocalStorageContextManager } = require("@opentelemetry/context-async-hooks");
const { W3CTraceContextPropagator } = require("@opentelemetry/core");
const { TracerProvider } = require("@opentelemetry/sdk-trace");
const spans = [];
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [{ onStart: (span) => spans.push(span), onEnd() {} }] }));
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
propagation.setGlobalPropagator(new W3CTraceContextPropagator());
new (require("@opentelemetry/instrumentation-http").HttpInstrumentation)();
new (require("@opentelemetry/instrumentation-undici").UndiciInstrumentation)();
require("node:http");
subscribe("proconsul:retry", (event) => trace.getActiveSpan()?.addEvent("retry", event));

const urlOf = (span) => span.attributes["url.full"] ?? "";
const traced = (name, work) => trace.getTracer("test").startActiveSpan(name, async (span) => [span, await work()]);
import("proconsul/client").then(async ({ createClient }) => {
  const consul = createClient({ timeout: ${waitLimit}, shutdownDelay: 0 });
  const call = async () => (await consul.fetch("http://payments/charge")).text();
  const results = [
    await traced("first", call),
    await traced("second", call),
    await traced("watch", () => consul.kv.watch("a").next()),
    await traced("register", () => consul.register({ name: "web", ttl: 1000 })),
  ];
  while (!spans.some((span) => urlOf(span).includes("check/update"))) await new Promise((wake) => setTimeout(wake, 20));
  await consul.close();
  console.log(JSON.stringify(Object.fromEntries(results.map(([span, result]) => {
    const { traceId } = span.spanContext();
    const children = spans.filter((each) => each !== span && each.spanContext().traceId === traceId);
    const urls = new Set(children.map((child) => urlOf(child).replace(/:\\d+|\\?.*/g, "")));
    return [span.name, { urls: [...urls], retries: span.events.length, isPropagated: String(result).includes(traceId) }];
  }))));
});`;

it("an OpenTelemetry trace names the called service and its retries, and has no span of a watch or a heartbeat", async () => {
  await using agent = await createAgent({ config: { connect: { enabled: true } } });
  using site = createSite(agent.url!);
  await site.start("payments", "alive", {}, ({ headers }, response) => response.end(headers.traceparent));
  (await site.start("payments", "dead", { Weights: { Passing: 100, Warning: 1 } })).kill();
  const { code, stdout, stderr } = await run(process.execPath, ["-e", program], {
    cwd: root,
    env: { CONSUL_HTTP_ADDR: agent.url!, NODE_PATH: modules },
  });
  assert.equal(code, 0, stderr);
  const { first, second, watch, register } = JSON.parse(stdout);
  assert.deepEqual(first, { urls: ["http://payments/charge"], retries: 1, isPropagated: true });
  assert.deepEqual([second.urls, second.isPropagated, watch.urls], [first.urls, true, []]);
  assert.deepEqual(register.urls, ["http://127.0.0.1/v1/agent/checks", "http://127.0.0.1/v1/agent/service/register"]);
});
