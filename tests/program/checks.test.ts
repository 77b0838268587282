/**
 * Health checks as in a tutorial: a definition file, a program that fails and recovers, and what
 * HTTP and DNS return in the meantime.
 */
import { chmodSync, writeFileSync } from "node:fs";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { needsDig, RunningAgent, temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";
import { waitFor } from "../support/wait-limit.ts";

interface Check {
  readonly CheckID: string;
  readonly Status: string;
  readonly Output: string;
}

/** Waits until a check of the service matches `wanted`. */
async function untilCheck(agent: RunningAgent, service: string, wanted: (check: Check) => boolean): Promise<Check> {
  const checks = await until<Check[]>(agent, `/v1/health/checks/${service}`, (shown) => shown.some(wanted));
  return checks.find(wanted) as Check;
}

describe("checks of a service defined in a file", () => {
  const folder = temporaryFolder();
  const verdict = join(folder, "verdict");
  let healthy = true;
  let web: http.Server;
  let agent: RunningAgent;

  before(async () => {
    web = http.createServer((_request, response) => {
      response.statusCode = healthy ? 200 : 500;
      response.end(healthy ? "fine" : "broken");
    });
    await new Promise<void>((resolve) => web.listen(0, "127.0.0.1", resolve));
    const port = (web.address() as AddressInfo).port;
    writeFileSync(verdict, "#!/bin/sh\necho disk is filling; exit 1\n");
    chmodSync(verdict, 0o755);
    writeFileSync(
      join(folder, "web.hcl"),
      `services {
        name = "web"
        port = ${port}
        tags = ["v1"]
        check {
          id       = "web-http"
          http     = "http://127.0.0.1:${port}/health"
          interval = "1s"
          timeout  = "60s"
        }
      }
      services {
        name = "disk"
        checks = [{ id = "disk-script", args = ["${verdict}"], interval = "1s" }]
      }
      services {
        name = "port"
        check { id = "port-tcp", tcp = "127.0.0.1:${port}", interval = "1s", timeout = "60s" }
      }`,
    );
    agent = await RunningAgent.start({ args: ["-dev", "-node=n1", `-config-dir=${folder}`, "-enable-local-script-checks"] });
  });
  after(async () => {
    web.close();
    await agent?.stop();
  });

  it("an HTTP check passes on status 200, and its service resolves in DNS", needsDig, async () => {
    const check = await untilCheck(agent, "web", ({ Status }) => Status === "passing");
    assert.match(check.Output, /^HTTP GET http:\/\/127\.0\.0\.1:\d+\/health: 200 OK Output: fine$/);
    assert.equal(await agent.dig("web.service.consul", "+short"), "127.0.0.1\n");
  });

  it("an HTTP check turns critical on status 500, and its service drops out of DNS", needsDig, async () => {
    healthy = false;
    const check = await untilCheck(agent, "web", ({ Status }) => Status === "critical");
    assert.match(check.Output, /500 Internal Server Error Output: broken$/);
    assert.match(await agent.dig("web.service.consul"), /status: NXDOMAIN/);
    assert.deepEqual(await agent.json("/v1/health/service/web?passing"), []);
  });

  it("a critical HTTP check passes again when its endpoint recovers, and its service returns to DNS", needsDig, async () => {
    healthy = true;
    await untilCheck(agent, "web", ({ Status }) => Status === "passing");
    assert.equal(await agent.dig("v1.web.service.consul", "+short"), "127.0.0.1\n");
  });

  it("a script check that exits with 1 reports a warning with its output, and its service stays in DNS", needsDig, async () => {
    const check = await untilCheck(agent, "disk", ({ Status }) => Status === "warning");
    assert.equal(check.Output, "disk is filling\n");
    assert.equal(await agent.dig("disk.service.consul", "+short"), "127.0.0.1\n");
  });

  it("a TCP check passes when the port accepts connections", async () => {
    const check = await untilCheck(agent, "port", ({ Status }) => Status === "passing");
    assert.match(check.Output, /^TCP connect 127\.0\.0\.1:\d+: Success$/);
  });

  it("a TTL check passes after PUT /v1/agent/check/pass, and turns critical when its TTL expires", async () => {
    for (const [Name, TTL] of [
      ["heartbeat", "1h"],
      ["last-words", "1s"],
    ]) {
      const registered = await agent.request("PUT", "/v1/agent/check/register", JSON.stringify({ Name, TTL }));
      assert.equal(registered.status, 200);
      assert.equal((await agent.request("PUT", `/v1/agent/check/pass/${Name}?note=alive`)).status, 200);
    }
    const checks = async (): Promise<Record<string, Check>> => (await agent.json("/v1/agent/checks")) as Record<string, Check>;
    const told = (await checks())["heartbeat"];
    assert.deepEqual([told?.Status, told?.Output], ["passing", "alive"]);
    const expired = "TTL expired (last output before timeout follows): alive";
    await waitFor(
      async () => (await checks())["last-words"],
      (check) => check?.Status === "critical" && check.Output === expired,
    );
    await until<Check[]>(agent, "/v1/health/node/n1", (shown) =>
      shown.some(({ CheckID, Status }) => CheckID === "last-words" && Status === "critical"),
    );
    assert.equal((await checks())["heartbeat"]?.Status, "passing");
  });

  it("service maintenance removes a service from DNS, and disabling it removes the maintenance check", needsDig, async () => {
    assert.equal((await agent.request("PUT", "/v1/agent/service/maintenance/port?enable=true&reason=upgrade")).status, 200);
    await untilCheck(agent, "port", ({ CheckID, Status }) => CheckID === "_service_maintenance:port" && Status === "critical");
    assert.match(await agent.dig("port.service.consul"), /status: NXDOMAIN/);
    assert.equal((await agent.request("PUT", "/v1/agent/service/maintenance/port?enable=false")).status, 200);
    const checks = (await agent.json("/v1/agent/checks")) as Record<string, Check>;
    assert.equal(checks["_service_maintenance:port"], undefined);
  });

  it("PUT /v1/agent/check/register rejects a script check with only -enable-local-script-checks", async () => {
    const { status, body } = await agent.request(
      "PUT",
      "/v1/agent/check/register",
      JSON.stringify({ Name: "x", Args: ["/bin/true"], Interval: "1s" }),
    );
    assert.equal(status, 500);
    assert.equal(
      body,
      "Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true",
    );
  });
});
