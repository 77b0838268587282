/** The options `logger` and `without`, and the members of an embedded agent's handle. */
import { type AgentLogger, createAgent, createCluster } from "proconsul";
import { agentInternalsOf } from "proconsul/unstable";
import { createAgent as createWebAgent } from "proconsul/web";
import { createRecordSink } from "../../adapters/composition/agent-logger.ts";
import { features } from "../../adapters/composition/left-out.ts";
import { utc } from "../../core/base/dates/time-zone.ts";
import { assert, describe, it } from "../support/harness.ts";

/** Its methods need their `this`, as those of most logging libraries do. */
class RecordingLogger {
  readonly calls: unknown[][] = [];

  debug(...args: unknown[]): void {
    this.calls.push(["debug", ...args]);
  }

  info(...args: unknown[]): void {
    this.calls.push(["info", ...args]);
  }

  warn(...args: unknown[]): void {
    this.calls.push(["warn", ...args]);
  }

  error(...args: unknown[]): void {
    this.calls.push(["error", ...args]);
  }
}

const record = { at: 0, zone: utc, level: "info", module: "agent", message: "hello", fields: undefined } as const;

function fail(): never {
  throw new Error("the disk is full");
}

describe("the option logger", () => {
  for (const [entryPoint, create] of Object.entries({ proconsul: createAgent, "proconsul/web": createWebAgent }))
    it(`a function as the logger of ${entryPoint} receives lines in Consul's format`, async () => {
      const lines: string[] = [];
      await using _agent = await create({ listen: "none", logger: (...args) => lines.push(...args) });
      assert.ok(lines.some((line) => /^\d{4}-\S+ \[INFO] {2}agent: started state syncer$/.test(line)));
    });

  it("an object as the logger receives the messages and fields at log_level and above", async () => {
    const logger = new RecordingLogger();
    const talker = {
      name: "talker",
      setup({ logger }: { logger: Exclude<AgentLogger, (line: string) => void> }) {
        logger.info("hidden");
        logger.warn("two\nlines");
        logger.error("failed", { attempts: 3 });
      },
    };
    await using _agent = await createAgent({ listen: "none", logger, plugins: [talker], config: { log_level: "warn" } });

    const calls = logger.calls.filter(([, message]) => String(message).includes("talker"));
    const withoutSource = calls.map(([level, message, ...rest]) => [level, String(message).split("talker: ")[1], ...rest]);
    assert.deepEqual(withoutSource, [
      ["warn", "two\\nlines"],
      ["error", "failed", { attempts: 3 }],
    ]);
  });

  it("an object as the logger receives TRACE messages through debug, and errors as text", () => {
    const logger = new RecordingLogger();
    createRecordSink(logger, { stderr: fail })({ ...record, level: "trace", fields: { error: new Error("lost") } });
    assert.deepEqual(logger.calls, [["debug", "agent: hello", { error: "lost" }]]);
  });

  it("a logger that throws or rejects is reported once on standard error", async () => {
    for (const logger of [fail, async () => fail(), { debug: fail, info: fail, warn: fail, error: fail }]) {
      const printed: string[] = [];
      const sink = createRecordSink(logger, { stderr: (text) => void printed.push(text) });
      sink(record);
      sink(record);

      await new Promise(setImmediate);
      assert.equal(printed.length, 1);
      assert.match(printed[0] ?? "", /logger of createAgent failed.*the disk is full/);
    }
  });

  it("an agent whose logger throws starts, serves and stops", async () => {
    await using agent = await createAgent({ listen: "none", logger: fail });
    await agent.consul.kv.put("a", "1");
    assert.equal((await agent.consul.kv.get("a"))?.text, "1");
  });

  it("createAgent and createCluster reject an incomplete logger, and the option log", async () => {
    for (const create of [createAgent, createWebAgent, createCluster]) {
      for (const logger of [null, "stdout", { info() {} }])
        await assert.rejects(create({ logger } as never), {
          code: "config-invalid",
          message: /methods debug, info, warn, error/,
        });
      await assert.rejects(create({ log() {} } as never), /has no "log". The nearest is "logger"/);
    }
  });
});

describe("the option config", () => {
  it("createAgent rejects the settings that only `consul agent` applies", async () => {
    const settings = { log_json: true, log_file: "agent.log", enable_syslog: true, pid_file: "agent.pid" };
    for (const [key, value] of Object.entries(settings)) {
      const message = new RegExp(`config.${key} has no effect in an embedded agent`);
      await assert.rejects(createAgent({ listen: "none", config: { [key]: value } }), { code: "config-invalid", message });
    }
  });

  it("createAgent rejects the forms of services and checks that only agent.local accepts", async () => {
    const refused = [
      [{ services: [{ name: "a", enableTagOverride: true }] }, /invalid config key services\[0\].enableTagOverride/],
      [{ service: { name: "a", connect: { sidecarService: {} } } }, /invalid config key service.connect.sidecarService/],
      [{ service: { name: "a", port: "80" } }, /'service.port' expected type 'int'/],
      [{ checks: [{ name: "a", ttl: 1000 }] }, /'checks\[0\].ttl' expected type 'string'/],
    ] as const;
    for (const [config, message] of refused)
      await assert.rejects(createAgent({ listen: "none", config }), { code: "config-invalid", message });
  });
});

describe("the option without", () => {
  it("without removes every feature that it names from an agent", async () => {
    await using complete = await createAgent();
    await using minimal = await createAgent({ without: features });
    const featuresOf = (agent: typeof complete) => features.filter((name) => agent.plugins().some((each) => each.name === name));

    assert.deepEqual(
      featuresOf(complete),
      features.filter((name) => name !== "apply"),
    );
    assert.deepEqual(featuresOf(minimal), []);
    assert.equal(minimal.dns, undefined);
    assert.equal((await fetch(`${minimal.url}/v1/query`)).status, 501);
  });

  it("a request for a feature that is left out says so, and has the code not-supported", async () => {
    await using agent = await createAgent({ without: ["ui", "prepared-queries"] });

    const page = await agent.fetch("/ui/");

    assert.match(`${page.status} ${await page.text()}`, /^501 .*needs the plugin "ui"/);
    await assert.rejects(agent.consul.request("/v1/query"), { code: "not-supported" });
  });

  it("without removes a feature from an agent of proconsul/web", async () => {
    await using agent = await createWebAgent({ without: ["prepared-queries"] });
    assert.equal((await agent.fetch("/v1/query")).status, 501);
  });

  it("createAgent rejects an unknown feature, and lists the valid ones", async () => {
    const message = /Cannot leave out "dsn". The optional features are: acl, apply, audit,/;
    await assert.rejects(createAgent({ without: ["dsn" as "dns"] }), { code: "config-invalid", message });
  });

  it("an agent rejects a setting, a provider or a service that needs a left-out feature", async () => {
    const message = /needs the feature "[a-z-]+", which the option "without" leaves out/;
    const provider = { name: "inventory", discover: async () => [] };
    const needs = [
      { without: ["acl"], config: { acl: { enabled: true } } },
      { without: ["dns"], config: { ports: { dns: 8600 } } },
      { without: ["follow"], config: { follow: { address: "127.0.0.1:1" } } },
      { without: ["auto-join", "kubernetes-sync"], plugins: [provider] },
    ] as const;
    for (const options of needs) await assert.rejects(createAgent(options), { code: "config-invalid", message });

    await using agent = await createAgent({ listen: "none", without: ["connect"] });
    await assert.rejects(agent.local.registerService({ name: "web", port: 80, connect: { native: true } }), { message });
  });
});

describe("the handles of embedded agents", () => {
  it("createCluster applies without and logger to its members, and puts their names into the log", async () => {
    const logger = new RecordingLogger();
    await using cluster = await createCluster({ servers: 1, without: ["dns"], logger });

    assert.equal((await cluster.leader()).dns, undefined);
    assert.ok(logger.calls.some(([, message]) => message === "server-1 agent: started state syncer"));
  });

  it("an agent's handle has no internals, and agentInternalsOf follows the restart of a member", async () => {
    await using cluster = await createCluster({ servers: 1 });
    const member = await cluster.leader();
    const before = agentInternalsOf(member);
    for (const key of [...Object.keys(before), "on", "since"]) assert.equal(key in member, false, key);

    await member.restart();
    assert.notEqual(agentInternalsOf(member).store, before.store);
    assert.equal(agentInternalsOf(member).config.nodeName, "server-1");
    assert.throws(() => agentInternalsOf(cluster as never), /takes the awaited result of createAgent/);
  });
});
