/** A ChecksDriver in virtual time, whose ports record their calls. */

import type { WatchNode } from "../../../../core/agent/checks/alias.ts";
import { ChecksDriver, type ChecksDriverOptions } from "../../../../core/agent/checks/driver.ts";
import { PluginCheckTypes } from "../../../../core/agent/checks/plugin-types.ts";
import { type Bytes, utf8 } from "../../../../core/base/bytes.ts";
import type { Cancel } from "../../../../core/base/types/cancel.ts";
import type { CheckDefinition } from "../../../../core/config/definitions/definitions.ts";
import type { LocalCheck, LocalService } from "../../../../core/interfaces/api/local.ts";
import type { InternalCheckType } from "../../../../core/interfaces/plugin/check-types.ts";
import type { Http2Headers } from "../../../../core/ports/http2.ts";
import type { HttpClientRequest, HttpClientResponse, Logger, ProcessCommand, ProcessResult } from "../../../../core/ports/mod.ts";
import type { ByteStream } from "../../../../core/ports/streams.ts";
import { noMetrics } from "../../../../core/ports/telemetry.ts";
import { CancelSource } from "../../../../core/scheduling/time/cancel-source.ts";
import type { CheckFields } from "../../../../core/state/catalog/model/records.ts";
import { dockerCheckPlugin } from "../../../../plugins/docker-check/plugin.ts";
import { osServiceCheckPlugin } from "../../../../plugins/os-service-check/plugin.ts";
import { FakeStream } from "../../../plugins/dns/fake-network.ts";
import { assert } from "../../../support/harness.ts";
import { constantRandom, VirtualClock } from "../../../support/virtual-clock.ts";
import { noCheck } from "./script.ts";

const namedPorts: Readonly<Record<string, number>> = { "pop3/tcp": 110, "domain/udp": 53 };

export class Bench {
  readonly clock = new VirtualClock();
  readonly results: string[] = [];
  readonly reaped: string[] = [];
  readonly logged: string[] = [];
  readonly gauges = new Map<string, number>();
  readonly stream = new FakeStream();
  readonly followed = new Set<Parameters<WatchNode>>();
  readonly requests: HttpClientRequest[] = [];
  readonly commands: ProcessCommand[] = [];
  readonly dialled: string[] = [];
  readonly local = { checks: new Map<string, LocalCheck>(), services: new Map<string, LocalService>(), version: 0 };
  http: (request: HttpClientRequest) => Promise<HttpClientResponse> = async () => response(200, "OK", "fine");
  script: (command: ProcessCommand, cancel: Cancel | undefined) => Promise<ProcessResult> = async () => exited(0, "hi\n");
  dial: (options: { readonly timeout?: number; readonly cancel?: Cancel }) => Promise<ByteStream> = async () => this.stream;
  /** A response has `http2Headers`, and the input of its connection as the body. */
  readonly http2Requests: { readonly headers: Http2Headers; readonly body: Bytes }[] = [];
  http2Headers: Http2Headers = [":status", "200", "grpc-status", "0"];
  outputMax = 4096;
  readonly runner: ChecksDriver;

  /** A port that is given as undefined is missing. */
  constructor(ports: { readonly [Name in keyof ChecksDriverOptions]?: unknown } = {}) {
    const logger: Logger = {
      log: (level, message, fields) => this.logged.push(`${level} ${message} ${JSON.stringify(fields)}`),
      enabled: () => true,
      child: () => logger,
    };
    const types: InternalCheckType[] = [];
    const options: ChecksDriverOptions = {
      pluginTypes: new PluginCheckTypes({ types: () => types, allowedRemotely: [] }),
      metrics: { ...noMetrics, gauge: (name) => ({ set: (value) => this.gauges.set(name, value) }) },
      clock: this.clock,
      random: constantRandom(0.5),
      logger,
      nodeName: "self",
      followNode: (...given) => {
        this.followed.add(given);
        return () => this.followed.delete(given);
      },
      httpClient: {
        request: (request) => {
          this.requests.push(request);
          return this.http(request);
        },
      },
      processes: {
        run: (command, cancel) => {
          this.commands.push(command);
          return this.script(command, cancel);
        },
        start: () => assert.fail("a check's program runs with limits"),
      },
      streams: {
        portOf: async (name, network) => namedPorts[`${name}/${network}`],
        connect: (to, options) => {
          this.dialled.push(`${to.host} ${to.port}`);
          return this.dial(options);
        },
        listen: () => Promise.reject(new Error("a check does not listen")),
      },
      http2: {
        connect: (connection) => ({
          closed: new Promise(() => {}),
          close: () => {},
          ping: async () => void (await connection.read()),
          request: (headers, body) => {
            this.http2Requests.push({ headers, body });
            return { headers: this.http2Headers, cancel: new CancelSource(), read: () => connection.read(), reset: () => {} };
          },
        }),
      },
      outputMaxSize: () => this.outputMax,
      localState: this.local,
      onResult: (id, status, output) => {
        this.results.push(`${id} ${status} ${output}`);
        this.setLocal({ checkId: id, status, output });
      },
      onReap: (serviceId, checkId) => this.reaped.push(`${serviceId} ${checkId}`),
      ...(ports as object),
    };
    const context = { runtime: options, extend: (_point: unknown, type: InternalCheckType) => types.push(type) };
    for (const plugin of [dockerCheckPlugin, osServiceCheckPlugin]) plugin.setup(context as never);
    this.runner = new ChecksDriver(options);
  }

  add(fields: Partial<CheckDefinition>): void {
    this.runner.add({ ...noCheck, ...fields });
  }

  /** Runs this check once. Returns the text of the last result. */
  async once(fields: Partial<CheckDefinition>): Promise<string | undefined> {
    this.add({ id: "c", interval: 1000, ...fields });
    await this.clock.advance(500);
    return this.results.at(-1);
  }

  setLocal(fields: Partial<CheckFields> & { readonly checkId: string }): void {
    const before = this.local.checks.get(fields.checkId)?.check;
    const check = {
      name: fields.checkId,
      serviceId: "",
      status: "critical",
      output: "",
      ...before,
      ...fields,
    } as LocalCheck["check"];
    if (before?.status === check.status && before.output === check.output) return;
    this.local.checks.set(fields.checkId, { check, token: "", isFromFile: false, inSync: true });
    this.local.version++;
  }
}

export function response(status: number, statusText: string, body: string): HttpClientResponse {
  return { status, statusText, headers: {}, body: utf8(body), truncated: false };
}

export function exited(code: number, output: string | Bytes, total?: number): ProcessResult {
  const bytes = typeof output === "string" ? utf8(output) : output;
  return { kind: "exited", code, output: bytes, outputBytesTotal: total ?? bytes.length };
}
