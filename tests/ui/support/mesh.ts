/** A small service mesh, registered in the catalog. */

export type Put = (path: string, body: unknown) => Promise<unknown>;

interface Instance {
  readonly node: string;
  readonly name: string;
  readonly upstreams?: readonly (string | object)[];
  readonly sidecar?: "passing" | "critical";
  readonly version?: string;
}

async function registerWithSidecar(put: Put, instance: Instance): Promise<void> {
  const { node: Node, name, upstreams = [], sidecar = "passing", version = "2.4.1" } = instance;
  const Address = `10.0.9.${Node.at(-1)}`;
  const ID = `${name}-sidecar-proxy`;
  const Upstreams = upstreams.map((one, at) => ({
    ...(typeof one === "string" ? { DestinationName: one } : one),
    LocalBindPort: 9000 + at,
  }));
  const Output = sidecar === "passing" ? "TCP connect: Success" : `dial tcp ${Address}:21000: connection refused`;
  await put("/v1/catalog/register", {
    Node,
    Address,
    Service: {
      ID: name,
      Service: name,
      Port: 8080,
      Tags: ["blue", "eu"],
      Meta: { version },
      Weights: { Passing: 10, Warning: 1 },
    },
  });
  await put("/v1/catalog/register", {
    Node,
    Address,
    Service: {
      ID,
      Service: ID,
      Kind: "connect-proxy",
      Port: 21_000,
      Proxy: { DestinationServiceName: name, DestinationServiceID: name, Upstreams },
    },
    Check: { CheckID: ID, ServiceID: ID, Name: "Connect Sidecar Listening", Status: sidecar, Output },
  });
}

/** web and admin call api, which calls db and more. One of the two sidecars of api fails. */
export async function fillMesh(put: Put): Promise<void> {
  const upstreams = ["db", "mailer", { DestinationName: "archive", Datacenter: "ams1" }];
  const instances: Instance[] = [
    { node: "mesh-1", name: "web", upstreams: ["api"] },
    { node: "mesh-1", name: "admin", upstreams: ["api"] },
    { node: "mesh-1", name: "api", upstreams },
    { node: "mesh-2", name: "api", upstreams, sidecar: "critical", version: "2.5.0" },
    { node: "mesh-2", name: "db" },
  ];
  for (const instance of instances) await registerWithSidecar(put, instance);
}

export const readOnlyApi = [
  { Action: "deny", HTTP: { PathPrefix: "/v1/secrets" } },
  { Action: "allow", HTTP: { PathPrefix: "/v1/", Methods: ["GET", "HEAD"] } },
];

/** Consul 1.8 does not know these entries. */
export async function fillIntentions(put: Put): Promise<void> {
  const to = (Name: string, ...Sources: object[]) => put("/v1/config", { Kind: "service-intentions", Name, Sources });
  await put("/v1/config", { Kind: "service-defaults", Name: "api", Protocol: "http" });
  await to("api", { Name: "web", Action: "allow", Description: "The shop's pages" }, { Name: "admin", Permissions: readOnlyApi });
  await to("db", { Name: "*", Action: "deny", Description: "Closed until the audit is done" });
}
