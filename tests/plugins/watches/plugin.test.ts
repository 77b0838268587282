import { text, utf8 } from "../../../core/base/bytes.ts";
import type { Cancel } from "../../../core/base/types/cancel.ts";
import type { AgentConfig } from "../../../core/config/config.ts";
import type { AgentApi } from "../../../core/interfaces/api/agent.ts";
import { createHooks, type Hooks } from "../../../core/interfaces/plugin/hooks.ts";
import { type AnyPlugin, PluginHost } from "../../../core/interfaces/plugin/host.ts";
import type { DirectRequest, DirectResponse } from "../../../core/ports/http.ts";
import type { HttpClientRequest, Logger, Runtime } from "../../../core/ports/mod.ts";
import type { ProcessCommand, ProcessResult } from "../../../core/ports/process-runner.ts";
import { inProcessHttpApiPoint } from "../../../plugins/http/route.ts";
import { scriptHandlerTimeout } from "../../../plugins/watches/handlers.ts";
import { watchesPlugin } from "../../../plugins/watches/plugin.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { RaisedWarnings } from "../../support/raised-warnings.ts";
import { constantRandom, settle, VirtualClock } from "../../support/virtual-clock.ts";

/**
 * An agent with the plugin and a key "a" that the test changes. It records the programs, HTTP
 * requests and log lines of the plugin.
 */
class Scene {
  readonly clock = new VirtualClock();
  readonly log: string[] = [];
  readonly requests: string[] = [];
  readonly commands: { readonly command: ProcessCommand; readonly cancel: Cancel | undefined }[] = [];
  readonly sent: HttpClientRequest[] = [];
  readonly warnings = new RaisedWarnings();
  readonly hooks: Hooks;
  readonly host: PluginHost;
  /** How programs end. "never" means that they run until they are cancelled. */
  exit: ProcessResult | "never" = { kind: "exited", code: 0, output: utf8("done"), outputBytesTotal: 4 };
  status = 200;
  isDenied = false;
  /** ACLs leave all keys out of a list, and refuse a single key. */
  hidesKeys = false;
  #index = 1;
  #waiting: (() => void)[] = [];

  constructor(watches: readonly Readonly<Record<string, unknown>>[], httpAddrs: readonly unknown[] = [{}]) {
    const config = { watches, httpAddrs, httpsAddrs: [] } as unknown as AgentConfig;
    this.hooks = createHooks((hook, error) => this.log.push(`${hook}: ${error}`));
    const api: AnyPlugin = {
      kind: "internal",
      name: "http",
      setup: (context) =>
        context.extend(inProcessHttpApiPoint, {
          send: (request) => this.#respond(request),
          call: () => assert.fail("watches use send"),
        }),
    };
    this.host = new PluginHost({
      rpc: {} as never,
      server: undefined,
      plugins: [watchesPlugin, api],
      runtime: this.#runtime(),
      agent: { config, warnings: this.warnings } as unknown as AgentApi,
      hooks: this.hooks,
      logger: this.#logger("agent"),
      sections: {},
    });
  }

  /** Gives the key a new value. */
  async change(): Promise<void> {
    this.#index++;
    for (const wake of this.#waiting.splice(0)) wake();
    await settle();
  }

  #runtime(): Runtime {
    return {
      clock: this.clock,
      random: constantRandom(),
      logger: this.#logger(""),
      host: { env: {} },
      processes: {
        run: (command: ProcessCommand, cancel?: Cancel): Promise<ProcessResult> => {
          this.commands.push({ command, cancel });
          if (this.exit !== "never") return Promise.resolve(this.exit);
          return new Promise((resolve) => {
            const killed: ProcessResult = { kind: "signalled", signal: "killed", output: utf8(""), outputBytesTotal: 0 };
            cancel?.addEventListener("abort", () => resolve(killed));
          });
        },
      },
      httpClient: {
        request: async (request: HttpClientRequest) => {
          this.sent.push(request);
          return { status: this.status, statusText: "Said", headers: {}, body: utf8("x".repeat(5000)), truncated: false };
        },
      },
    } as unknown as Runtime;
  }

  async #respond(request: DirectRequest): Promise<DirectResponse> {
    const token = request.header("x-consul-token");
    this.requests.push(`${request.target}${token === undefined ? "" : ` as ${token}`}`);
    if (this.isDenied) return { status: 403, headers: [], body: utf8("Permission denied") };
    if (this.hidesKeys && !request.target.includes("recurse")) return { status: 403, headers: [], body: utf8("") };
    const seen = Number(/(?:index|hash)=(\d+)/.exec(request.target)?.[1] ?? "0");
    if (seen === this.#index) {
      await new Promise<void>((resolve, reject) => {
        this.#waiting.push(resolve);
        request.cancel.addEventListener("abort", () => reject(new Error("cancelled")));
      });
    }
    if (request.target.startsWith("/v1/agent/"))
      return { status: 200, headers: [], body: utf8(`{"ContentHash":"${this.#index}"}`) };
    const filtered = ["X-Consul-Index", "9", "X-Consul-Default-Acl-Policy", "deny", "X-Consul-Results-Filtered-By-Acls", "true"];
    if (this.hidesKeys) return { status: 404, headers: filtered, body: utf8("") };
    const body = utf8(JSON.stringify([{ Key: "a", Value: "eA==", ModifyIndex: this.#index, Flags: 7 }]));
    return { status: 200, headers: ["X-Consul-Index", String(this.#index)], body };
  }

  #logger(name: string): Logger {
    return {
      enabled: () => true,
      child: (child) => this.#logger(name === "" ? child : `${name}.${child}`),
      log: (level, message, fields) => {
        if (level === "info") return;
        const shown = Object.entries(fields ?? {}).map(([key, value]) => ` ${key}=${String(value)}`);
        this.log.push(`${level} ${name}: ${message}${shown.join("")}`);
      },
    };
  }
}

const watchA = { type: "key", key: "a", args: ["./go", "now"] };
const pair = (index: number): string =>
  `{"Key":"a","CreateIndex":0,"ModifyIndex":${index},"LockIndex":0,"Flags":7,"Value":"eA==","Session":""}\n`;

async function started(...watches: readonly Readonly<Record<string, unknown>>[]): Promise<Scene> {
  const scene = new Scene(watches);
  await scene.host.start();
  await settle();
  return scene;
}

describe("configured watches", () => {
  it("a configured watch runs its handler at start and on each change, with JSON on stdin and CONSUL_INDEX", async () => {
    const scene = await started({ ...watchA, token: "secret", datacenter: "dc2" });
    await scene.change();
    assert.deepEqual(scene.requests, [
      "/v1/kv/a?dc=dc2 as secret",
      "/v1/kv/a?dc=dc2&index=1 as secret",
      "/v1/kv/a?dc=dc2&index=2 as secret",
    ]);
    assert.deepEqual(
      scene.commands.map(({ command }) => ({ ...command, stdin: text(command.stdin as Uint8Array) })),
      [1, 2].map((index) => ({
        argv: ["./go", "now"],
        env: { CONSUL_INDEX: String(index) },
        timeout: scriptHandlerTimeout,
        outputBytesMax: 4096,
        mayLeavePrograms: true,
        stdin: pair(index),
      })),
    );
    assert.deepEqual(scene.log, Array(2).fill("debug agent: watch handler output watch_handler=./go output=done"));
    await scene.host.stop(500);
  });

  it("an agent_service watch blocks on the service's content hash", async () => {
    const scene = await started({ type: "agent_service", service_id: "web", args: ["./go"] });
    await scene.change();
    assert.deepEqual(
      scene.requests,
      ["", "?hash=1", "?hash=2"].map((query) => `/v1/agent/service/web${query}`),
    );
    assert.deepEqual(
      scene.commands.map(({ command }) => JSON.parse(text(command.stdin as Uint8Array)).ContentHash),
      ["1", "2"],
    );
    await scene.host.stop(500);
  });

  it("a watch's `handler` field runs in a shell and logs a deprecation warning", async () => {
    const scene = await started({ type: "key", key: "a", handler: "cat | wc" });
    assert.deepEqual(scene.commands[0]?.command.argv, { line: "cat | wc", shell: "user" });
    assert.match(scene.log[0] as string, /^warn agent: The 'handler' field in watches has been deprecated/);
    await scene.host.stop(500);
  });

  it("a watch logs its handler's failures and truncated output, and keeps running", async () => {
    const scene = await started(watchA);
    const output = utf8("the end");
    const exits: readonly ProcessResult[] = [
      { kind: "exited", code: 3, output, outputBytesTotal: 9000 },
      { kind: "signalled", signal: "killed", output, outputBytesTotal: 7 },
      { kind: "failed", error: new Error('exec: "./go": executable file not found in $PATH') },
    ];
    scene.log.splice(0);
    for (const exit of exits) {
      scene.exit = exit;
      await scene.change();
    }
    assert.deepEqual(scene.log, [
      "error agent: Failed to run watch handler watch_handler=./go error=exit status 3",
      "debug agent: watch handler output watch_handler=./go output=Captured 7 of 9000 bytes\n...\nthe end",
      "error agent: Failed to run watch handler watch_handler=./go error=signal: killed",
      "debug agent: watch handler output watch_handler=./go output=the end",
      'error agent: Failed to run watch handler watch_handler=./go error=exec: "./go": executable file not found in $PATH',
      "debug agent: watch handler output watch_handler=./go output=",
    ]);
    await scene.host.stop(500);
  });

  it("a watch's HTTP handler sends the result with X-Consul-Index and logs the truncated response", async () => {
    const header = { "x-a": ["b", "c"], "content-type": ["text/x"] };
    const request = { path: "http://h/", method: "PUT", timeout: "2s", tls_skip_verify: true, header };
    const scene = await started({ type: "key", key: "a", handler_type: "http", http_handler_config: request });
    scene.status = 500;
    await scene.change();
    const { body, cancel, ...rest } = scene.sent[0] as HttpClientRequest;
    assert.equal(text(body as Uint8Array), pair(1));
    assert.ok(cancel !== undefined);
    assert.deepEqual(rest, {
      method: "PUT",
      url: "http://h/",
      headers: { "Content-Type": ["application/json", "text/x"], "X-Consul-Index": ["1"], "x-a": ["b", "c"] },
      timeout: 2000,
      tls: { skipVerify: true },
      redirectsMax: 10,
      closeAfter: true,
      responseBytesMax: 1024 * 1024,
      bodyMayBreakOff: true,
    });
    const said = `output=Captured 4096 of 5000 bytes\n...\n${"x".repeat(4096)}`;
    assert.deepEqual(scene.log, [
      `debug agent: http watch handler output watch=http://h/ ${said}`,
      `error agent: http watch handler failed with output watch=http://h/ status=500 Said ${said}`,
    ]);
    await scene.host.stop(500);
  });

  it("an HTTP handler gets a state again after a 503, and raises no warning if it then accepts it", async () => {
    const scene = await started({ type: "key", key: "a", handler_type: "http", http_handler_config: { path: "http://h/" } });
    scene.status = 503;
    await scene.change();
    scene.status = 200;
    await scene.clock.advance(5000);
    assert.deepEqual(
      scene.sent.map(({ body }) => text(body as Uint8Array)),
      [pair(1), pair(2), pair(2)],
    );
    assert.deepEqual(scene.warnings.names, []);
    await scene.host.stop(500);
  });

  it("an HTTP handler gets no repetition from a watch that a reload has removed", async () => {
    const scene = await started({ type: "key", key: "a", handler_type: "http", http_handler_config: { path: "http://h/" } });
    scene.status = 503;
    await scene.change();
    const next = { watches: [], httpAddrs: [{}], httpsAddrs: [] } as unknown as AgentConfig;
    scene.hooks.notify("configReloaded", scene.hooks.filter("reloadConfig", next));
    await scene.clock.advance(5000);
    assert.equal(scene.sent.length, 2);
    await scene.host.stop(500);
  });

  it("a watch's log lines hide the password and the query of its URL, and the arguments of its program", async () => {
    const path = "http://user:secret/secret#secret@h/hook?key=secret";
    const scene = await started(
      { type: "key", key: "a", handler_type: "http", http_handler_config: { path } },
      { type: "key", key: "a", args: ["curl", path] },
    );
    scene.status = 500;
    await scene.change();
    assert.match(scene.log.join("\n"), /watch=http:\/\/h\/hook status=500/);
    assert.match(scene.log.join("\n"), /watch_handler=curl output/);
    assert.doesNotMatch(scene.log.join("\n"), /secret/);
    await scene.host.stop(500);
  });

  it("a watch whose query fails raises watch-failing until a query succeeds", async () => {
    const scene = await started(watchA);
    scene.isDenied = true;
    await scene.change();
    assert.deepEqual(scene.warnings.names, ["watch-failing watches[0]"]);
    assert.match(scene.warnings.causes, /403 \(Permission denied\)/);
    scene.isDenied = false;
    await scene.clock.advance(5000);
    assert.deepEqual(scene.warnings.names, []);
    await scene.host.stop(500);
  });

  it("a watch does not call its handler with a list that ACLs have emptied, and resumes within 5 s", async () => {
    const scene = await started({ type: "keyprefix", prefix: "a", args: ["handle"] });
    scene.hidesKeys = true;
    await scene.change();
    await scene.clock.advance(60_000);
    assert.match(scene.warnings.causes, /Give it key:read for "a"/);
    assert.equal(scene.commands.length, 1);

    scene.hidesKeys = false;
    await scene.clock.advance(5000);
    assert.deepEqual([scene.commands.length, scene.warnings.names], [2, []]);
    await scene.host.stop(500);
  });

  for (const end of ["a call succeeds", "the watch stops"])
    it(`a failed handler raises watch-handler-failed until ${end}`, async () => {
      const scene = await started(watchA);
      const success = scene.exit;
      scene.exit = { kind: "exited", code: 3, output: utf8(""), outputBytesTotal: 0 };
      await scene.change();
      assert.deepEqual(scene.warnings.names, ["watch-handler-failed watches[0]"]);
      scene.exit = success;
      await (end === "a call succeeds" ? scene.change() : scene.host.stop(500));
      assert.deepEqual(scene.warnings.names, []);
    });

  it("watch-handler-failed does not reveal the URL of an HTTP handler", async () => {
    const request = { path: "http://user:secret@h/secret", timeout: "0s" };
    const scene = await started({ type: "key", key: "a", handler_type: "http", http_handler_config: request });
    assert.match(scene.warnings.causes, /failed: Post "URL": context deadline exceeded$/);
    await scene.host.stop(500);
  });

  it("a reload stops the old watches and starts those of the new configuration", async () => {
    const scene = await started(watchA);
    const next = { watches: [{ ...watchA, args: ["./other"] }], httpAddrs: [{}], httpsAddrs: [] } as unknown as AgentConfig;
    scene.hooks.notify("configReloaded", scene.hooks.filter("reloadConfig", next));
    await settle();
    await scene.change();
    assert.deepEqual(
      scene.commands.map(({ command }) => (command.argv as readonly string[])[0]),
      ["./go", "./other", "./other"],
    );
    await scene.host.stop(500);
  });

  it("a reload with an invalid watch is rejected and the running watches continue", async () => {
    const scene = await started(watchA);
    const wrong = { watches: [{ type: "key" }], httpAddrs: [{}], httpsAddrs: [] } as unknown as AgentConfig;
    assert.throws(() => scene.hooks.filter("reloadConfig", wrong), {
      message: "Failed reloading watches: Failed to parse watch ({}): Must specify a single key to watch",
    });
    await scene.change();
    assert.equal(scene.commands.length, 2);
    await scene.host.stop(500);
  });

  it("a running watch handler survives a reload and is killed after the shutdown grace period", async () => {
    const scene = await started(watchA);
    scene.exit = "never";
    await scene.change();
    const none = { watches: [], httpAddrs: [], httpsAddrs: [] } as unknown as AgentConfig;
    scene.hooks.notify("configReloaded", none);
    await settle();
    const { cancel } = scene.commands[1] as { cancel: Cancel };
    assert.equal(cancel.aborted, false);
    let stopped = false;
    void scene.host.stop(500).then(() => (stopped = true));
    await settle();
    await scene.clock.advance(499);
    assert.deepEqual([cancel.aborted, stopped], [false, false]);
    await scene.clock.advance(1);
    assert.deepEqual([cancel.aborted, stopped], [true, true]);
    assert.equal(scene.clock.pending, 0);
  });

  it("an invalid watch, or a watch without an HTTP listener, fails agent startup with Consul's error", async () => {
    await assert.rejects(new Scene([watchA, { type: "connect_roots", args: ["x"] }]).host.start(), {
      message: "Watch type connect_roots is not allowed in agent config",
    });
    await assert.rejects(new Scene([watchA], []).host.start(), {
      message: "watch plans require an HTTP or HTTPS endpoint",
    });
  });
});
