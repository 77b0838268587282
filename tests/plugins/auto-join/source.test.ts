/** An agent's joins with providers that behave and misbehave, in virtual time. */
import { ConfiguredJoins } from "../../../core/agent/members/retry-join.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import type { InternalDiscoveryContext, InternalDiscoveryProvider } from "../../../core/interfaces/plugin/discovery.ts";
import type { Logger, Runtime } from "../../../core/ports/mod.ts";
import { openJoinAddressSource } from "../../../plugins/auto-join/source.ts";
import { configHost } from "../../core/config/host.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { constantRandom, settle, VirtualClock } from "../../support/virtual-clock.ts";

const server = {
  name: "s",
  address: "10.0.0.9",
  port: 8301,
  status: "alive",
  tags: { role: "consul", dc: "dc1", id: "s", port: "8300" },
};

async function joining(provider: Omit<InternalDiscoveryProvider, "name">, settings: object = {}, down = new Set<string>()) {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const logger: Logger = { log: (_level, message) => void lines.push(message), enabled: () => true, child: () => logger };
  const joined: (readonly string[])[] = [];
  const join = async (addresses: readonly string[]) =>
    addresses.every((address) => down.has(address)) ? assert.fail("refused") : joined.push(addresses) && addresses.length;
  const fragments = [JSON.stringify({ data_dir: "/data", retry_join: ["provider=mine"], ...settings })];
  const joins = new ConfiguredJoins({
    clock,
    logger,
    random: constantRandom(),
    config: await loadConfig({ ...emptySources, fragments }, configHost()),
    cluster: {
      join,
      joinQuietly: join,
      leader: () => "",
      peers: () => [],
      members: () => (joined.length > 0 ? [server as never] : []),
    },
    open: (entry, pool) =>
      openJoinAddressSource(entry, [{ name: "mine", ...provider }], { runtime: { clock } as unknown as Runtime, logger, pool }),
    onExhausted() {},
    onJoined() {},
  });
  joins.start();
  await settle();
  return { clock, lines, joined, joins, error: () => joins.discoveries.latest[0]?.error ?? "" };
}

const never = () => new Promise<never>(() => {});

describe("retry_join with a discovery provider", () => {
  it("retry_join backs off while a provider finds nothing and stops calling it after the join", async () => {
    let calls = 0;
    let found = [] as string[];
    const { clock, joined, error } = await joining({ discover: () => (++calls > 0 ? found : []) });
    await clock.advance(29_000);
    assert.deepEqual([calls, joined, error()], [5, [], "provider=mine: found no addresses"]);
    found = [" 10.0.0.9:8301\r", "[fd00::1]:8301", "fd00::2", "a.example", "a.example"];
    await clock.advance(600_000);
    assert.deepEqual([calls, joined, error()], [6, [["10.0.0.9:8301", "[fd00::1]:8301", "a.example", "fd00::2"]], ""]);
  });

  for (const [fault, discover, message] of [
    ["throws", () => assert.fail("no\n\x1b[2Jluck"), /^provider=mine: no \[2Jluck$/],
    ["throws an unprintable value", () => Promise.reject(Object.create(null)), /cannot be shown/],
    ["does not return an array", () => "10.0.0.1", /must return a list .* but returned string/],
    [
      "returns only invalid addresses",
      () => ["a b", "provider=exec", "a:0", "a:65536", "[x]", "../x", 7],
      /7 of 7 items .* such as "a b"/,
    ],
  ] as const)
    it(`retry_join reports an error and joins nothing when a provider ${fault}`, async () => {
      const { joined, error } = await joining({ discover: discover as never });
      assert.match(error(), message);
      assert.deepEqual(joined, []);
    });

  it("retry_join times out a hanging provider after 10 minutes and joins other addresses meanwhile", async () => {
    const signals: AbortSignal[] = [];
    const discover = (_options: unknown, signal: AbortSignal) => (signals.push(signal) > 0 ? never() : []);
    const { clock, joined, error } = await joining({ discover }, { retry_join: ["provider=mine", "10.0.0.9"] });
    assert.deepEqual(joined, [["10.0.0.9"]]);
    await clock.advance(599_000);
    assert.equal(signals.filter(({ aborted }) => !aborted).length, 2);
    await clock.advance(1000);
    assert.deepEqual([error(), signals.every(({ aborted }) => aborted)], ["provider=mine: no answer within 600 s", true]);
  });

  it("retry_join joins as soon as a provider answers that needs 100 s for each call", async () => {
    const answers: ((found: string[]) => void)[] = [];
    const { clock, joined, lines } = await joining({ discover: () => new Promise<string[]>((resolve) => answers.push(resolve)) });
    await clock.advance(100_000);
    answers[0]?.(["10.0.0.9"]);
    await settle();
    assert.deepEqual(joined, [["10.0.0.9"]]);
    assert.equal(lines.filter((line) => line.includes("still waiting")).length, 1);
  });

  it("retry_join asks a provider again after 30 s if its first call hangs, and then aborts that call", async () => {
    const signals: AbortSignal[] = [];
    const { clock, joined } = await joining({
      discover: (_options, signal) => (signals.push(signal) === 1 ? never() : ["10.0.0.9"]),
    });
    await clock.advance(30_000);
    assert.deepEqual([joined, signals[0]?.aborted], [[["10.0.0.9"]], true]);
  });

  it("retry_join joins the addresses of early pages while one call reads a list for half an hour", async () => {
    const calls: InternalDiscoveryContext[] = [];
    const { clock, joined, error } = await joining({
      discover: (_options, _signal, context) => (calls.push(context) > 0 ? never() : []),
    });
    const pages = [["10.0.0.8"], ...Array<string[]>(90).fill([]), ["10.0.0.9"]];
    for (const page of pages) {
      calls[0]?.onPage?.(page);
      await clock.advance(20_000);
    }
    assert.deepEqual([joined, calls.length, error()], [[["10.0.0.8"], ["10.0.0.9"]], 1, ""]);
  });

  for (const [fault, discover, others] of [
    ["hangs", never, []],
    ["hangs while a server has found only itself", never, ["10.0.0.1"]],
    ["has found other servers", () => ["10.0.0.2", "10.0.0.3"], []],
  ] as const)
    it(`retry_join keeps retrying a static address when a provider ${fault}`, async () => {
      const down = new Set(["10.0.0.7"]);
      const settings = { server: true, retry_join: ["provider=mine", ...down, ...others] };
      const { clock, joined } = await joining({ discover }, settings, down);
      await clock.advance(3000);
      down.clear();
      await clock.advance(3000);
      assert.deepEqual(joined.at(-1), ["10.0.0.7"]);
    });

  it("retry_join does not retry a provider that times out after another address was joined", async () => {
    const down = new Set(["10.0.0.7"]);
    const { clock, joined, lines } = await joining({ discover: never }, { retry_join: ["provider=mine", ...down] }, down);
    down.clear();
    await clock.advance(700_000);
    assert.deepEqual(joined, [["10.0.0.7"]]);
    assert.doesNotMatch(lines.join(), /will retry/);
  });

  it("retry_join joins a server that a slow provider finds later without waiting for retry_interval", async () => {
    let respond = (_found: string[]): void => {};
    const { clock, joined } = await joining({ discover: () => new Promise<string[]>((resolve) => (respond = resolve)) });
    for (const found of [[], ["10.0.0.9"]]) {
      respond(found);
      await settle();
      await clock.advance(5000);
    }
    assert.deepEqual(joined, [["10.0.0.9"]]);
  });

  it("auto-join provider errors redact secrets in URLs, whether percent-encoded or not", async () => {
    const discover = () => assert.fail("Cannot GET x://me:p@ss@host/a?v=1&sig=ab%2Fcd&t=to%2Bken: bad ab/cd");
    const { error } = await joining({ discover }, { retry_join: ["provider=mine url=x://host/a?v=1&sig=ab%2Fcd token=to+ken"] });
    assert.equal(error(), "provider=mine: Cannot GET x://host/a: bad hidden");
  });

  it("retry_join tries only 16 addresses when a provider returns a million", async () => {
    const { joined, lines } = await joining({
      discover: () => Array.from({ length: 1e6 }, (_, at) => (at < 2000 ? `n${at}` : "")),
    });
    assert.equal(joined.flat().length, 16);
    assert.ok(lines.includes("provider=mine: found 1000000 addresses; only the first 1000 are used"));
  });

  it("auto-join validates options against the provider's declared keys and redacts secrets in errors", async () => {
    const keys = {
      pin: { help: "The PIN.", required: true, secret: true },
      type: { help: "", oneOf: ["v4", "v6"], default: "v4" },
    };
    const discover = (options: unknown) => assert.fail(`https://me:pass@host refused ${JSON.stringify(options)}`);
    for (const [entry, message] of [
      ["mine pn=1", /unknown key pn. The keys are: pin, type$/],
      ["mine pin=", /the key pin is missing. The PIN.$/],
      ["mine pin=1 type=v5", /type must be one of v4, v6$/],
      ["mine pin=4711", /https:\/\/host refused {"pin":"hidden","type":"v4"}$/],
      ["constructor", /unknown provider. Use one of .*mine/],
    ] as const) {
      const { joins } = await joining({ keys, discover }, { retry_join: [] });
      await assert.rejects(joins.discoveries.join([`provider=${entry}`], "lan", "join"), { message });
    }
  });

  it("a provider gets the same options object in all calls for one entry", async () => {
    const given: object[] = [];
    const { clock, joins } = await joining({
      discover(options) {
        given.push(options);
        return [];
      },
      watch: (options) => void given.push(options),
    });
    await clock.advance(60_000);
    joins.stop();

    assert.ok(given.length > 2);
    assert.equal(new Set(given).size, 1);
  });

  it("retry_join joins new addresses from a provider's watch, rate-limited, until the agent stops", async () => {
    const found = ["10.0.0.9:8301"];
    const watches: { onChange: () => void; signal: AbortSignal }[] = [];
    const { clock, joined, joins } = await joining({
      discover: () => found,
      watch: (_options, context) => assert.ok(watches.push(context) > 1, "the first watch fails"),
    });
    await clock.advance(1000);
    assert.deepEqual(
      watches.map(({ signal }) => signal.aborted),
      [true, false],
    );
    found.push("10.0.0.10:8301");
    for (let count = 0; count < 50; count++) {
      watches[1]?.onChange();
      await settle();
    }
    assert.deepEqual(joined, [["10.0.0.9:8301"], ["10.0.0.10:8301"]]);
    joins.stop();
    await clock.advance(5000);
    assert.deepEqual([joined.length, watches[1]?.signal.aborted], [2, true]);
  });
});
