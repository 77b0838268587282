/** Config entries, intentions and the certificate authority. */
import assert from "node:assert/strict";
import { assertContains, assertCount, hasCount } from "../checks.ts";
import type { Harness } from "../harness.ts";
import { intentionsOf, newStamp, sourcesPerDestination } from "../writes.ts";
import type { Scene } from "./loading.ts";

export async function connectRows(harness: Harness, scene: Scene): Promise<void> {
  await configRows(harness, scene);
  await intentionRows(harness, scene);
  await certificateRows(harness, scene);
}

async function configRows(harness: Harness, { server, data: { services } }: Scene): Promise<void> {
  const [Name, other] = services;
  const write = (Kind: string, fields: object) => server.write("config", { Kind, Name, ...fields });
  const stampDefaults = (stamp: string) => write("service-defaults", { Protocol: "http", Meta: { stamp } });
  const stampResolver = (stamp: string) =>
    write("service-resolver", { Subsets: { a: { Filter: `Service.Meta.build == "${stamp}"` }, b: { OnlyPassing: true } } });

  await stampResolver("0");
  await write("service-splitter", {
    Splits: [
      { Weight: 90, ServiceSubset: "a" },
      { Weight: 10, ServiceSubset: "b" },
    ],
  });
  await write("service-router", { Routes: [{ Match: { HTTP: { PathPrefix: "/other" } }, Destination: { Service: other } }] });

  const hasName = (entry: { Name: string }): void => assert.equal(entry.Name, Name);
  const hasTargets = ({ Chain }: { Chain: { Targets: object } }): void => assertCount(Chain.Targets, 3);
  await harness.row("config: write service-defaults", () => stampDefaults(newStamp()));
  await harness.row("config: write proxy-defaults", () =>
    write("proxy-defaults", { Name: "global", Meta: { stamp: newStamp() } }),
  );
  await harness.read("config: read", server, `config/service-defaults/${Name}`, hasName);
  await harness.read("config: list", server, "config/service-defaults", hasCount(services.length), stampDefaults);
  await harness.read("config: discovery chain", server, `discovery-chain/${Name}`, hasTargets, stampResolver);
}

async function intentionRows(harness: Harness, { server, data }: Scene): Promise<void> {
  const { services } = data;
  const destination = services[0]!;
  const source = services[1]!;
  const change = (stamp: string) => server.write("config", intentionsOf(data, 0, stamp));
  await harness.read("intentions: list", server, "connect/intentions", hasCount(sourcesPerDestination * services.length), change);

  for (const [by, name] of Object.entries({ destination, source })) {
    const hasMatches = (found: Record<string, object>): void => assertCount(found[name]!, sourcesPerDestination);
    await harness.read(`intentions: match ${by}`, server, `connect/intentions/match?by=${by}&name=${name}`, hasMatches, change);
  }

  const check = async (): Promise<void> => {
    const path = `connect/intentions/check?source=${source}&destination=${destination}`;
    const { Allowed } = await server.read<{ Allowed: boolean }>(path);
    assert.equal(Allowed, true);
  };
  await harness.twins("intentions: check", check, () => change(newStamp()).then(check));
}

async function certificateRows(harness: Harness, { client, data: { services, scratch } }: Scene): Promise<void> {
  const readLeaf = async (name: string): Promise<void> => {
    const { Service, CertPEM } = await client.read<Record<"Service" | "CertPEM", string>>(`agent/connect/ca/leaf/${name}`);
    assert.equal(Service, name);
    assertContains(CertPEM, "BEGIN CERTIFICATE");
  };
  const hasOneRoot = ({ Roots }: { Roots: object }): void => assertCount(Roots, 1);

  await harness.row("connect: new leaf certificate", (at) => readLeaf(`${scratch}-${at}`), { operationsMax: 40 });
  await harness.row("connect: cached leaf certificate", () => readLeaf(services[0]!));
  await harness.read("connect: roots", client, "agent/connect/ca/roots", hasOneRoot);
}
