/**
 * A web shop with 40 services on 23 nodes, and a bad night for it. The nodes api-03 and worker-04
 * have agents. The other clients exist in the catalog only, to keep the number of processes small.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout } from "node:timers/promises";
import { until } from "../../support/group.ts";
import type { RunningAgent } from "../../support/program.ts";
import type { Site } from "./site.ts";

/** Name, address, and round trip in milliseconds. */
const nodes = rows(`
  api-01 10.0.3.11 0.5, api-02 10.0.3.12 0.5, api-04 10.0.3.14 0.6, cache-01 10.0.4.31 0.8, db-01 10.0.4.21 0.8,
  db-02 10.0.4.22 0.9, mail-01 10.0.6.8 1.4, edge-上海-01 172.20.8.4 212, gpu-01 10.0.7.2 1.1, gpu-02 10.0.7.3 1.2,
  ip-10-0-7-219.eu-central-1.compute.internal 10.0.7.219 3.8, raspberrypi-büro 192.168.178.41 17.9, web-01 10.0.2.11 0.3,
  web-02 10.0.2.12 0.3, web-03 10.0.2.13 0.3, worker-01 10.0.5.21 0.9, worker-02 10.0.5.22 0.9, worker-03 10.0.5.23 1`);

/** Name, instances on the nodes above (taken in turn), and tags. */
const services = rows(`
  payments 2 v3.14.1 pci, grafana 1 urlprefix-/grafana, inventory 3 v2 primary, mail-relay 1 smtp, accounts 2 v5,
  api-gateway 4 public urlprefix-/api, checkout 3 v3 canary, reports 2 nightly, auth 2 oidc, billing 2 v3 pci, cart 4 v2,
  feature-flags 2 v1, fraud-scoring 6 gpu model-2026-11, geo-ip 2, image-resizer 8 spot, kafka 5 kraft, ledger 3 pci primary,
  legacy_SOAP-bridge.v2 1 do-not-touch, loki 2, media-transcoder-🎬 3 gpu h265, notifications 2 v4, orders 3 v7 primary,
  postgres 3 leader pg17, preview-feature-4711-checkout-redesign-with-new-address-form 1 preview ttl-3d, pricing 2 v2,
  prometheus 2, rabbitmq 3 amqp mgmt, recommendations 4 v9 ab-test, redis 3 sentinel 7.4, session-store 2 redis,
  shipping 2 v2 dhl ups, storefront 6 public ssr, tax 2 eu uk, traefik 2 edge, vault 3 active standby, webhooks 2 v1,
  zoll-anmeldung-büro 1 atlas-de, 订单同步 1 华东 v2`);

const payments = {
  Port: 8443,
  Meta: { owner: "team-money@example.com", runbook: "https://wiki.example.com/payments-503", git: "9f3c1ab" },
  Weights: { Passing: 10, Warning: 1 },
};

const outage = `{"status":"down",
 "database":{"ok":false,"host":"ledger-db","error":"dial tcp 10.0.4.21:5432: i/o timeout"},
 "queue":{"ok":true,"lag":0},"message":"💥 支付通道不可用 / payment channel unavailable"}`;

export interface Shop {
  /** The agent of api-03. It owns the instance payments-1 and its HTTP check payments-http. */
  readonly api: RunningAgent;
  /** The agent of worker-04. It owns the only instance of search-indexer. */
  readonly worker: RunningAgent;
  /** Decides the answer to the next run of payments-http. */
  readonly health: { passes: boolean };
}

/** Resolves when all 40 services are passing. */
export async function openShop(site: Site): Promise<Shop> {
  const [api, worker] = await Promise.all([
    site.client("api-03", 'node_meta { zone = "eu-central-1b" rack = "R12 / U07" kernel = "6.12.9" }'),
    site.client("worker-04", 'node_meta { zone = "eu-central-1c" }'),
    fillCatalog(site),
  ]);
  // Agents report their own coordinates only after half a minute.
  for (const [at, name] of ["consul-1", "consul-2", "consul-3", "api-03", "worker-04"].entries())
    await locate(site, name, { at, roundTrip: at * 0.35 });
  const health = { passes: true };
  const target = createServer((_, response) => response.writeHead(health.passes ? 200 : 503).end(health.passes ? "up" : outage));
  target.on("connection", (socket) => socket.unref());
  await once(target.listen(0, "127.0.0.1").unref(), "listening");
  const address = `127.0.0.1:${(target.address() as AddressInfo).port}`;
  const Checks = [
    { CheckID: "payments-http", Name: "HTTP health", HTTP: `http://${address}/health`, Interval: "2s", Status: "passing" },
    { CheckID: "payments-port", Name: "Port open", TCP: address, Interval: "10s", Status: "passing" },
  ];
  const register = (agent: RunningAgent, Name: string, rest: object) =>
    site.put("/v1/agent/service/register", { Name, Tags: services.find(([name]) => name === Name)?.slice(2), ...rest }, agent);
  await register(api, "payments", { ...payments, ID: "payments-1", Address: "10.0.3.13", Checks });
  for (const [at, name] of ["accounts", "auth", "orders", "订单同步"].entries()) await register(api, name, { Port: 8101 + at });
  await register(worker, "search-indexer", { Tags: ["batch"], Port: 9200 });
  for (const [node, count] of Object.entries({ "api-03": 5, "worker-04": 1 }))
    await until<{ Services: object }>(
      site.agent.ports.http,
      `/v1/catalog/node/${node}`,
      ({ Services }) => Object.keys(Services).length === count,
    );
  return { api, worker, health };
}

/**
 * Makes payments fail on api-03, inventory and mail-relay warn, and reports go into maintenance.
 */
export async function spoil(site: Site, shop: Shop): Promise<void> {
  shop.health.passes = false;
  await site.transact([
    check("db-02", "inventory", { Status: "warning", Output: "DISK WARNING - free space: /var 4211 MB (9% inode=88%)" }),
    check("mail-01", "mail-relay", { Status: "warning", Output: "x509: certificate for smtp.example.com expires in 6 days" }),
    check("worker-03", "reports", {
      CheckID: "_service_maintenance:reports",
      Name: "Service Maintenance Mode",
      Status: "critical",
      Notes: "Yuki: new disks",
    }),
  ]);
  await failing(site, "api-03");
}

/**
 * Plays half a minute of ordinary life for the pictures: a deploy, a flapping check, a short outage
 * and a new leader. The pauses give the bars of the timeline their width.
 */
export async function makeHistory(site: Site, shop: Shop): Promise<void> {
  const report = async (service: string, Status: string, seconds: number) => {
    const [{ Node }] = (await site.agent.json(`/v1/health/checks/${service}`)) as [{ Node: string }];
    await site.transact([check(Node, service, { Status, Output: Status === "passing" ? "200 OK" : "i/o timeout" })]);
    await setTimeout(1000 * seconds);
  };
  await site.put(
    "/v1/agent/service/register",
    { Name: "orders", Tags: ["v7", "primary"], Port: 8103, Check: { TTL: "1h" } },
    shop.api,
  );
  for (const status of ["critical", "passing", "critical", "passing"]) await report("kafka", status, 2);
  await site.put("/v1/agent/check/pass/service:orders", "", shop.api);
  await report("grafana", "critical", 7);
  await report("grafana", "passing", 1);
  await site.agent.request("POST", "/v1/operator/raft/transfer-leader");
  await report("kafka", "critical", 3);
  await report("kafka", "passing", 2);
}

/** Kills worker-04. Resolves when gossip has noticed, which takes several seconds. */
export async function loseWorker(site: Site, shop: Shop): Promise<void> {
  await shop.worker.stop();
  await failing(site, "worker-04");
}

function failing(site: Site, node: string): Promise<unknown> {
  return until<{ Status: string }[]>(site.agent.ports.http, `/v1/health/node/${node}`, (checks) =>
    checks.some(({ Status }) => Status === "critical"),
  );
}

async function fillCatalog(site: Site): Promise<void> {
  await Promise.all(
    nodes.map(async ([Node, Address, roundTrip], at) => {
      await site.put("/v1/catalog/register", { Node, Address, NodeMeta: { zone: `eu-central-1${"abc"[at % 3]}` } });
      await locate(site, Node, { at, roundTrip: Number(roundTrip) });
    }),
  );
  const instances = services
    .flatMap(([ID, count, ...Tags], at) =>
      Array.from({ length: Number(count) }, () => ({
        ID,
        Service: ID,
        Tags,
        Port: 8000 + at,
        ...(ID === "payments" && payments),
      })),
    )
    .map((Service, at) => ({ Verb: "set", Node: nodes[at % nodes.length]![0], Service }));
  await site.transact(instances.map((Service) => ({ Service })));
  await site.transact(instances.map(({ Node, Service }) => check(Node, Service.ID, { Status: "passing", Output: "200 OK" })));
}

function locate(site: Site, Node: string, { at, roundTrip }: { at: number; roundTrip: number }): Promise<unknown> {
  const angle = (at % 3) * 2.1 + at / 20;
  const Vec = [Math.cos(angle), Math.sin(angle), 0, 0, 0, 0, 0, 0].map((part) => (part * roundTrip) / 1000);
  return site.put("/v1/coordinate/update", { Node, Coord: { Vec, Error: 0.2, Adjustment: 0, Height: 0.00001 } });
}

function check(Node: string, ServiceID: string, rest: object): object {
  return { Check: { Verb: "set", Check: { Node, ServiceID, CheckID: `service:${ServiceID}`, Name: "Health", ...rest } } };
}

function rows(text: string): [string, string, ...string[]][] {
  return text.split(",").map((row) => row.trim().split(" ") as [string, string, ...string[]]);
}
