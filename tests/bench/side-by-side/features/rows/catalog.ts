/** The catalog, and the views of it for health, the web UI and network coordinates. */
import assert from "node:assert/strict";
import { type Api, withQuery } from "../api.ts";
import { assertCount, hasAtLeast, hasCount } from "../checks.ts";
import { type CatalogNode, type Data, isPassing } from "../data.ts";
import type { Harness } from "../harness.ts";
import { newStamp, stampCheck, stampNode, stampService } from "../writes.ts";
import type { Scene } from "./loading.ts";

/** The server and the client agent. Each is a node with a check of its own. */
const agentCount = 2;

export function nodeCount({ nodes }: Data): number {
  return nodes.length + agentCount;
}

export function serviceCount({ services, localServices, wide }: Data): number {
  return [...services, ...localServices, wide.name, "consul"].length;
}

export async function catalogRows(harness: Harness, scene: Scene): Promise<void> {
  await writeRows(harness, scene);
  await listRows(harness, scene);
  await healthRows(harness, scene);
  await uiRows(harness, scene);
}

async function writeRows(harness: Harness, { server, data: { nodes, wide, scratch } }: Scene): Promise<void> {
  const register = (at: number) =>
    server.write("catalog/register", {
      Node: `${scratch}-${at}`,
      Address: nodes[0]!.Address,
      Service: { ID: "extra", Service: wide.name },
      Check: { Name: "alive", ServiceID: "extra" },
    });
  const deregister = (at: number) => server.write("catalog/deregister", { Node: `${scratch}-${at}` });

  await harness.row("catalog: register a node", register, { after: deregister });
  await harness.row("catalog: deregister a node", deregister, { before: register });
  await harness.row("catalog: update a check", () => stampCheck(server, wide.first)(newStamp()));
}

async function listRows(harness: Harness, { server, data }: Scene): Promise<void> {
  const { nodes, instances, wide, narrow } = data;
  const node = nodes[0]!;
  const changeNode = stampNode(server, node);
  const beginsWithNode = (found: readonly CatalogNode[]): void => {
    assertCount(found, nodeCount(data));
    assert.equal(found[0]?.Node, node.Node);
  };
  await harness.read("catalog: nodes", server, "catalog/nodes", hasCount(nodeCount(data)), changeNode);
  await harness.read("catalog: nodes ?near", server, `catalog/nodes?near=${node.Node}`, beginsWithNode, changeNode);

  const changeNarrow = stampService(server, narrow.first);
  const onlyNarrow = withQuery("catalog/services", { filter: `ServiceName == "${narrow.name}"` });
  await harness.read("catalog: services", server, "catalog/services", hasCount(serviceCount(data)), changeNarrow);
  await harness.read("catalog: services ?filter", server, onlyNarrow, hasCount(1), changeNarrow);

  const changeWide = stampService(server, wide.first);
  const onNode = instances.filter(({ Node }) => Node === wide.first.Node);
  const hasInstances = ({ Services }: { Services: object }): void => assertCount(Services, onNode.length);
  await harness.read(
    "catalog: service, wide",
    server,
    `catalog/service/${wide.name}`,
    hasCount(wide.instances.length),
    changeWide,
  );
  await harness.read("catalog: node", server, `catalog/node/${wide.first.Node}`, hasInstances, changeWide);
}

async function healthRows(harness: Harness, { server, client, https, data }: Scene): Promise<void> {
  const { nodes, instances, localServices, wide, narrow, tag } = data;
  const changeWide = stampCheck(server, wide.first);
  const changeNarrow = stampCheck(server, narrow.first);
  const hasWide = hasCount(wide.instances.length);
  const hasNarrow = hasCount(narrow.instances.length);
  const widePath = `health/service/${wide.name}`;
  const readWide = (suffix: string, api: Api, query: Record<string, string>, check: typeof hasWide) =>
    harness.read(`health: service, wide${suffix}`, api, withQuery(widePath, query), check, changeWide);
  const filter = `Service.Meta.zone == "z0" and "${tag}" in Service.Tags`;

  await harness.read("health: service, narrow", server, `health/service/${narrow.name}`, hasNarrow, changeNarrow);
  await readWide("", server, {}, hasWide);
  await readWide(" ?passing&tag", server, { passing: "1", tag }, hasCount(nodes.length));
  await readWide(" ?filter", server, { filter }, hasCount(Math.ceil(nodes.length / 3)));
  await readWide(" ?near", server, { near: nodes[0]!.Node }, hasWide);
  await readWide(" via client, gzip", client.with({ acceptsGzip: true }), {}, hasWide);
  await harness.read("health: service, wide via client ?cached", client, `${widePath}?cached`, hasWide);
  await harness.read("https: health service, wide, new connection", https, widePath, hasWide);
  await harness.read("health: checks, wide", server, `health/checks/${wide.name}`, hasWide, changeWide);

  const hasAll = hasCount(instances.length + localServices.length + agentCount);
  const critical = instances.filter((instance) => !isPassing(instance));
  const changeCritical = stampCheck(server, critical[0]!);
  const onlyNarrow = withQuery("health/state/any", { filter: `ServiceName matches "^${narrow.name}$"` });
  await harness.read("health: state any", server, "health/state/any", hasAll, changeWide);
  await harness.read("health: state critical", server, "health/state/critical", hasCount(critical.length), changeCritical);
  await harness.read("health: state any ?filter", server, onlyNarrow, hasNarrow, changeNarrow);
}

async function uiRows(harness: Harness, { server, data }: Scene): Promise<void> {
  const { nodes, wide, narrow } = data;
  const { Node } = wide.first;
  const changeCheck = stampCheck(server, wide.first);
  const changeService = stampService(server, narrow.first);
  const isNode = (found: CatalogNode): void => assert.equal(found.Node, Node);
  const isHttp = ({ Protocol }: { Protocol: string }): void => assert.equal(Protocol, "http");

  await harness.read("ui: nodes", server, "internal/ui/nodes", hasCount(nodeCount(data)), changeCheck);
  await harness.read("ui: node", server, `internal/ui/node/${Node}`, isNode, changeCheck);
  await harness.read("ui: services", server, "internal/ui/services", hasCount(serviceCount(data)), changeService);
  await harness.read("ui: service topology", server, `internal/ui/service-topology/${narrow.name}?kind=`, isHttp);
  await harness.read("coordinates: nodes", server, "coordinate/nodes", hasAtLeast(nodes.length));
  await harness.read("coordinates: node", server, `coordinate/node/${Node}`, hasCount(1));
}
