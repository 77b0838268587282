/** The client at the interfaces of undici and grpc-js. other-clients.test.ts has real servers. */
import * as grpc from "@grpc/grpc-js";
import type { Dispatcher } from "undici";
import { registerGrpcResolver } from "../../adapters/client/integrations/grpc.ts";
import { composeDispatcher } from "../../adapters/client/integrations/undici.ts";
import { range, recordEvents } from "../adapters/client/fake-agent.ts";
import { createSite } from "../adapters/client/scripted/site.ts";
import { freeze, itInVirtualTime, sleep } from "../adapters/client/scripted/virtual-time.ts";
import { assert } from "../support/harness.ts";

type Handler = Record<keyof Dispatcher.DispatchHandler, (...given: unknown[]) => void>;

/** `play` stands for undici in each attempt. */
async function dispatch(options: object, play: (handler: Handler) => void, site = createSite(), isListening = true) {
  const sent: Dispatcher.DispatchOptions[] = [];
  const heard: unknown[][] = [];
  const inner = (given: Dispatcher.DispatchOptions, handler: Handler) => sent.push(given) && play(handler);
  const dispatcher = composeDispatcher(site.context, {
    compose: (wrap: (inner: unknown) => unknown) => ({ dispatch: wrap(inner) }),
  });
  const listener = new Proxy(
    {},
    {
      get:
        (_, name) =>
        (_: unknown, ...given: unknown[]) =>
          heard.push([name, ...given]),
    },
  );
  const request = { origin: "http://web", path: "/", method: "GET", ...options };
  assert.throws(() => dispatcher.dispatch(request, {}), { code: "bad-request" });
  assert.deepEqual(dispatcher.dispatch(request, isListening ? listener : { onRequestStart() {} }), true);
  await sleep(300);
  await site.consul.close();
  return { sent, heard };
}

itInVirtualTime("a dispatcher routes by its query and by each form of headers", async () => {
  const flat = ["a", "1", "a", "2"];
  const object = { a: ["1", "2"], b: undefined };
  for (const headers of [object, flat, Object.entries(object).values()]) {
    const site = createSite();
    const Header = [
      { Name: "a", Exact: "1, 2" },
      { Name: ":path", Exact: "/?q=1" },
    ];
    site.agent.route({ Routes: [{ Match: { HTTP: { Header } }, NextNode: "other" }] });
    const { sent } = await dispatch({ origin: "https://web", headers, query: { q: 1 } }, () => {}, site);
    assert.deepEqual([sent[0]?.origin, sent[0]?.headers], ["https://spare:80", headers === object ? object : flat]);
  }
  for (const agent of [undefined, {}])
    assert.throws(() => composeDispatcher(createSite().context, agent!), { code: "bad-request" });
  for (const Destination of [{ PrefixRewrite: "/a" }, { ResponseHeaders: {} }]) {
    const site = createSite();
    site.agent.route({ Routes: [{ Destination }] });
    assert.deepEqual(Object((await dispatch({}, () => {}, site)).heard[0]![1]).code, "bad-request");
  }
  assert.deepEqual(await dispatch({ signal: AbortSignal.abort("stop") }, () => {}), {
    sent: [],
    heard: [["onResponseError", "stop"]],
  });
});

itInVirtualTime(
  "a dispatcher passes each event on, reports the final status, and rewrites both forms of Location",
  async (test) => {
    const statuses = recordEvents(test, "attempt", "status");
    const rawHeaders = ["vary", "location", "Location", "http://h1/a"];
    const error = { code: "ECONNRESET" };
    const play = (handler: Handler): void => {
      handler.onRequestStart({}, "context");
      handler.onResponseStart({}, 103, { location: "/b" });
      handler.onResponseStart({ rawHeaders }, 200, { location: "http://h1/a" }, "OK");
      handler.onResponseData({}, "data");
      handler.onResponseEnd({}, "trailers");
      handler.onResponseError({}, error);
    };
    assert.deepEqual((await dispatch({}, play)).heard, [
      ["onRequestStart", "context"],
      ["onResponseStart", 103, { location: "/b" }],
      ["onResponseStart", 200, { location: "http://web/a" }, "OK"],
      ["onResponseData", "data"],
      ["onResponseEnd", "trailers"],
      ["onResponseError", error],
    ]);
    assert.deepEqual(`${rawHeaders}`, "vary,location,Location,http://web/a");
    const upgrade = (handler: Handler) => handler.onRequestUpgrade({}, 101, "headers");
    assert.deepEqual([(await dispatch({}, upgrade)).heard, statuses], [[["onRequestUpgrade", 101, "headers"]], [200, 101]]);
    const handlers: Handler[] = [];
    await dispatch({}, (handler) => handlers.push(handler), createSite(), false);
    for (const events of [play, upgrade]) events(handlers[0]!);
  },
);

itInVirtualTime("a dispatcher retries only a failure of the network, and a sent request only if that is safe", async (test) => {
  const outcomes = recordEvents(test, "attempt", "outcome");
  const broken = { code: "UND_ERR_SOCKET" };
  for (const [error, options, outcome, attempts, controller] of [
    ...[null, "a", new Uint8Array(1)].map((body) => [broken, { method: "PUT", body }, "reset", 4] as const),
    [broken, { method: "PUT", body: ["a"].values() }, "reset", 1],
    [{ code: "EPIPE" }, { method: "POST", signal: {} }, "reset", 1],
    [{ code: "UND_ERR_CONNECT_TIMEOUT" }, { method: "POST" }, "connect-failure", 5],
    [{ code: "UND_ERR_HEADERS_TIMEOUT" }, {}, "timeout", 1],
    [{ name: "TimeoutError", code: 23 }, {}, "timeout", 1],
    [{ code: "UND_ERR_INVALID_ARG" }, {}, "cancelled", 1],
    [broken, {}, "cancelled", 1, { aborted: true }],
  ] as const) {
    const { heard } = await dispatch(options, (handler) => {
      if (outcome !== "connect-failure") handler.onRequestStart();
      handler.onResponseError(controller, error);
    });
    const failure = Object(heard.at(-1)![1]);
    assert.deepEqual([outcomes.splice(0), failure.cause ?? failure], [Array(attempts).fill(outcome), error]);
  }
});

const { IDLE, CONNECTING, READY, TRANSIENT_FAILURE } = grpc.connectivityState;

function createSubchannel(host: string, initial: number, final: number) {
  const listeners = new Set<(...given: unknown[]) => void>();
  const subchannel = {
    host,
    listeners,
    references: 0,
    ref: () => subchannel.references++,
    unref: () => subchannel.references--,
    addConnectivityStateListener: listeners.add.bind(listeners),
    removeConnectivityStateListener: listeners.delete.bind(listeners),
    getConnectivityState: () => initial,
    startConnecting() {
      if (initial === IDLE)
        for (const state of [CONNECTING, final]) for (const listener of listeners) listener(subchannel, IDLE, state);
    },
  };
  return subchannel;
}

/** Does what a channel of grpc-js does with a resolver and its load balancer. */
async function openChannel(
  site = createSite(),
  { initial = IDLE, final = READY, config = {}, target = { path: "web" } as object } = {},
) {
  const types = Object();
  const experimental = {
    ...grpc.experimental,
    registerResolver: (name: string, type: unknown) => (types[`${name}:`] = type),
    registerLoadBalancerType: (name: string, ...pair: unknown[]) => (types[name] = pair),
  };
  registerGrpcResolver(site.context, { ...grpc, experimental });
  const options = { "grpc.service_config": JSON.stringify(config) };
  const [, attributes, { value }, note] = Object(
    await new Promise((resolve) =>
      new types["consul:"](target, (...given: unknown[]) => resolve(given), options).updateResolution(),
    ),
  );
  const [Balancer, Config] = types.consul;
  const states: number[] = [];
  const subchannels: ReturnType<typeof createSubchannel>[] = [];
  const balancer = new Balancer({
    updateState: (state: number) => states.push(state),
    createSubchannel: ({ host }: { host: string }) => subchannels[subchannels.push(createSubchannel(host, initial, final)) - 1],
  });
  const parsed = Config.createFromJson();
  assert.deepEqual([[parsed.toJsonObject()], parsed.getLoadBalancerName()], [value.loadBalancingConfig, balancer.getTypeName()]);
  assert.deepEqual(balancer.updateAddressList([], parsed, options, note), true);
  await sleep(1);
  function startCall(path = "/a/b", metadata = new grpc.Metadata()) {
    const { methodConfig, pickInformation, dynamicFilterFactories } =
      attributes[experimental.CHANNEL_ARGS_CONFIG_SELECTOR_KEY].invoke(path);
    const pick = () => balancer.pick({ metadata, extraPickInfo: pickInformation });
    return {
      methodConfig,
      end: () => assert.deepEqual(dynamicFilterFactories[0].createFilter().receiveTrailers("status"), "status"),
      async pick() {
        for (const _ of range(2)) assert.deepEqual(pick().pickResultType, experimental.PickResultType.QUEUE);
        return sleep(1).then(pick);
      },
    };
  }
  return { balancer, states, subchannels, startCall };
}

itInVirtualTime("a gRPC channel reports the outcome of each call, and one that never starts as cancelled", async (test) => {
  const outcomes = recordEvents(test, "attempt", "outcome");
  const { balancer, states, subchannels, startCall } = await openChannel();
  balancer.exitIdle();
  await sleep(1);
  assert.deepEqual([states.at(-1), outcomes.splice(0)], [READY, ["cancelled"]]);
  for (const [outcome, codes] of Object.entries({ success: [0, 5], cancelled: [1], timeout: [4], error: [2, 12, 13, 14, 15] }))
    for (const code of codes) {
      (await startCall().pick()).onCallEnded(code);
      assert.deepEqual(outcomes.splice(0), [outcome]);
    }
  const repeated = startCall();
  const early = startCall();
  for (const _ of range(2)) await repeated.pick();
  repeated.end();
  await Promise.all([early.pick(), early.end()]);
  assert.deepEqual([outcomes, subchannels.length], [Array(3).fill("cancelled"), 1]);
  states.length = 0;
  await Promise.all(range(5).map(() => startCall().pick()));
  assert.deepEqual(states, [READY]);
});

itInVirtualTime(
  "a gRPC channel routes by metadata, and releases connections after a minute without calls and at its end",
  async () => {
    const site = createSite();
    const HTTP = { Methods: ["POST"], Header: [{ Name: "a", Exact: "1" }] };
    site.agent.route({ Routes: [{ Match: { HTTP }, NextNode: "other" }] });
    freeze(100_000);
    const { balancer, states, subchannels, startCall } = await openChannel(site, {
      initial: READY,
      target: { authority: "web" },
    });
    const held = () => subchannels.map(({ references, listeners }) => references + listeners.size);
    freeze(59_999);
    const metadata = grpc.Metadata.fromHttp2Headers({ a: "1", "b-bin": "AAoA" });
    assert.deepEqual([(await startCall("/a/b", metadata).pick()).subchannel.host, held()], ["spare", [2, 2]]);
    site.agent.list("web", [{ Address: "new" }]);
    await sleep(100);
    await startCall().pick();
    assert.deepEqual(held(), [0, 2, 2]);
    states.length = 0;
    balancer.destroy();
    assert.match((await startCall().pick()).status.details, /channel is closed/);
    assert.deepEqual([held(), states], [[0, 0, 0], []]);
  },
);

itInVirtualTime("a gRPC channel fails if its connections fail or time out, and is idle again a second later", async (test) => {
  const outcomes = recordEvents(test, "attempt", "outcome");
  for (const [final, connections] of [
    [TRANSIENT_FAILURE, 5],
    [CONNECTING, 1],
  ] as const) {
    const site = createSite();
    site.agent.route({ Resolver: { ConnectTimeout: "10ms" } });
    const { states, subchannels } = await openChannel(site, { final });
    await sleep(990);
    assert.deepEqual(
      [states, outcomes.splice(0), subchannels.length],
      [[CONNECTING, TRANSIENT_FAILURE], Array(5).fill("connect-failure"), connections],
    );
    await sleep(300);
    assert.deepEqual(states.at(-1), IDLE);
  }
  const site = createSite(0);
  const { states, startCall } = await openChannel(site);
  const waiting = startCall();
  assert.deepEqual((await waiting.pick()).status.code, grpc.status.UNAVAILABLE);
  site.agent.list("web", [{}]);
  await sleep(100).then(startCall().pick);
  await sleep(1000);
  assert.deepEqual([states.at(-1), (await waiting.pick()).subchannel.host], [READY, "h1"]);
});

itInVirtualTime("a gRPC channel takes the most specific methodConfig, and refuses a wrong target or module", async () => {
  const methodConfig = [
    { name: [{}], timeout: { seconds: 1 } },
    { name: [{ service: "a" }], timeout: "2s" },
    { name: [{ service: "z" }, { service: "a", method: "b" }], timeout: "3s" },
  ];
  const { startCall } = await openChannel(createSite(), { config: { methodConfig } });
  assert.deepEqual(
    ["/x/b", "/a/x", "/a/b"].map((path) => startCall(path).methodConfig.timeout.seconds),
    [1, 2, 3],
  );
  await assert.rejects(openChannel(createSite(), { target: { authority: "agent", path: "web" } }), { code: "bad-request" });
  for (const module of [undefined, {}, { experimental: {} }])
    assert.throws(() => registerGrpcResolver(createSite().context, module!), { code: "bad-request" });
});
