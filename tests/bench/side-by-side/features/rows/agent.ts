/** An agent's own services, checks, metrics and events. */
import assert from "node:assert/strict";
import { assertContains, assertCount, eventually, hasAtLeast, hasCount } from "../checks.ts";
import type { Harness } from "../harness.ts";
import { cycle } from "../lists.ts";
import { newStamp } from "../writes.ts";
import type { Link, Scene } from "./loading.ts";

export async function agentRows(harness: Harness, scene: Scene): Promise<void> {
  await registrationRows(harness, scene);
  await checkRows(harness, scene);
  await statusRows(harness, scene);
  await eventRows(harness, scene);
}

async function registrationRows(harness: Harness, { server, client, data: { scratch } }: Scene): Promise<void> {
  const idOf = (at: number): string => `${scratch}-${at}`;
  const register = (at: number) =>
    client.put("agent/service/register", { ID: idOf(at), Name: scratch, Port: 80, Check: { TTL: "1h" } });
  const deregister = (at: number) => client.put(`agent/service/deregister/${idOf(at)}`);
  const waitForCatalog = (at: number, isListed: boolean) =>
    eventually(async () => {
      const { text } = await server.get(`catalog/service/${scratch}`);
      assert.equal(text.includes(`"${idOf(at)}"`), isListed);
    });
  const undoRegistration = async (at: number): Promise<void> => {
    await waitForCatalog(at, true);
    await deregister(at);
    await waitForCatalog(at, false);
  };

  await harness.row("agent: register a service", register, { after: undoRegistration, batchMax: 10 });
  await harness.row("agent: deregister a service", deregister, {
    before: register,
    after: (at) => waitForCatalog(at, false),
    batchMax: 10,
  });
}

async function checkRows(harness: Harness, { server, client, data: { localServices } }: Scene): Promise<void> {
  const [changed, unchanged] = localServices;
  const update = (Status: string, Output: string) => client.put(`agent/check/update/service:${changed}`, { Status, Output });
  const statusIn = (text: string): string => JSON.parse(text)[0].Status;

  await harness.row("agent: TTL pass, no change", (at) => client.put(`agent/check/pass/service:${cycle(localServices, at)}`));
  await harness.row("agent: TTL change, until in the catalog", async () => {
    const before = await server.get(`health/checks/${changed}`);
    const status = statusIn(before.text) === "passing" ? "warning" : "passing";
    await update(status, "");
    const after = await server.get(`health/checks/${changed}?index=${before.index}&wait=10s`);
    assert.equal(statusIn(after.text), status);
  });
  await update("passing", "");

  const hasAll = hasCount(localServices.length);
  await harness.read("agent: services", client, "agent/services", hasAll);
  await harness.read("agent: checks", client, "agent/checks", hasAll, (stamp) => update("passing", stamp));
  await harness.read("agent: health of a service", client, `agent/health/service/name/${unchanged}`, hasCount(1));
}

async function statusRows(harness: Harness, { server }: Scene): Promise<void> {
  const isServer = ({ Config }: { Config: { NodeName: string } }): void => assert.equal(Config.NodeName, "server");
  const hasGauges = ({ Gauges }: { Gauges: unknown }): void => assert(Array.isArray(Gauges));

  await harness.read("agent: self", server, "agent/self", isServer);
  await harness.read("agent: members", server, "agent/members", hasCount(2));
  await harness.read("metrics: JSON", server, "agent/metrics", hasGauges);
  await harness.row("metrics: Prometheus", async () => {
    const { text } = await server.get("agent/metrics?format=prometheus");
    assertContains(text, "consul_raft_apply");
  });
}

async function eventRows(harness: Harness, { server, data: { scratch } }: Scene): Promise<void> {
  const fire = async (): Promise<string> => {
    const name = `${scratch}-${newStamp()}`;
    const { ID } = await server.json<Link>("PUT", `event/fire/${name}`, "payload");
    assert(ID, "the event has no ID");
    return name;
  };
  await harness.row("events: fire", fire, { operationsMax: 50 });

  const name = await fire();
  await eventually(async () => assertCount(await server.read(`event/list?name=${name}`), 1));
  await harness.read("events: list", server, "event/list", hasAtLeast(1));
}
