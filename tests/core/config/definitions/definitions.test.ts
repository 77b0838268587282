import { AgentError, messageOf } from "../../../../core/base/errors/errors.ts";
import { checkDefinition } from "../../../../core/config/definitions/defaults.ts";
import type { CheckDefinition, ServiceDefinition } from "../../../../core/config/definitions/definitions.ts";
import { validateCheckDefinition, validateServiceDefinition } from "../../../../core/config/definitions/validate.ts";
import { emptySources, loadConfig } from "../../../../core/config/load.ts";
import { type LiteralJson, parseLiteralJson } from "../../../../core/formats/go/json.ts";
import { parseCheckRegistration, parseServiceRegistration } from "../../../../plugins/http/registration/parse.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { readCases } from "../cases.ts";
import { configHost } from "../host.ts";

function respond(kind: string, body: string): string {
  try {
    const parsed = parseLiteralJson(body);
    const error =
      kind === "service"
        ? validateServiceDefinition(parseServiceRegistration(parsed))
        : validateCheckDefinition(parseCheckRegistration(parsed));
    return error ?? "accepted";
  } catch (error) {
    return messageOf(error);
  }
}

describe("validation of service and check registrations", () => {
  for (const { kind, title, input, outcome } of readCases("registrations.txt")) {
    it(`${kind} registration is validated as in Consul: ${title}`, () => assert.equal(respond(kind, input).trim(), outcome));
  }
});

/** A request body as a client's JSON library writes it. */
function written(body: unknown): LiteralJson {
  return parseLiteralJson(JSON.stringify(body));
}

const service = (body: object): ServiceDefinition => parseServiceRegistration(written(body));

const plainCheck: CheckDefinition = checkDefinition({});

describe("a registration's fields", () => {
  it("parseServiceRegistration reads CamelCase fields, with durations as strings or nanoseconds", () => {
    assert.deepEqual(
      service({
        ID: "web1",
        Name: "web",
        Kind: "connect-proxy",
        Tags: ["a"],
        Address: "10.0.0.1",
        TaggedAddresses: { lan: { Address: "10.0.0.2", Port: 2 } },
        Meta: { v: "1" },
        Port: 80,
        Token: "t",
        EnableTagOverride: true,
        Weights: { Passing: 3, Warning: 2 },
        Check: { CheckID: "c", HTTP: "http://x", Interval: "10s", Timeout: 5_000_000_000, Header: { a: ["b"] } },
        Checks: [{ TTL: "1m", TLSSkipVerify: true }],
        Proxy: {
          DestinationServiceName: "db",
          Config: { x: [1] },
          Upstreams: [{ DestinationName: "u", LocalBindPort: 1, MeshGateway: { Mode: "local" } }],
          Expose: { Checks: true, Paths: [{ Path: "/a", ListenerPort: 1 }] },
        },
        Connect: { Native: true, SidecarService: { Port: 5 } },
      }),
      {
        id: "web1",
        name: "web",
        kind: "connect-proxy",
        tags: ["a"],
        address: "10.0.0.1",
        taggedAddresses: { lan: { address: "10.0.0.2", port: 2 } },
        meta: { v: "1" },
        port: 80,
        ports: [],
        token: "t",
        enableTagOverride: true,
        weights: { passing: 3, warning: 2 },
        checks: [
          { ...plainCheck, id: "c", http: "http://x", interval: 10_000, timeout: 5000, header: { a: ["b"] } },
          { ...plainCheck, ttl: 60_000, tlsSkipVerify: true },
        ],
        proxy: {
          DestinationServiceName: "db",
          Config: { x: [1] },
          Upstreams: [{ DestinationName: "u", LocalBindPort: 1, MeshGateway: { Mode: "local" } }],
          Expose: { Checks: true, Paths: [{ Path: "/a", ListenerPort: 1 }] },
        },
        connectNative: true,
        sidecar: { ...service({}), port: 5 },
      },
    );
  });

  it("parseServiceRegistration accepts snake_case and lower-case field names", () => {
    const read = service({
      name: "a",
      enable_tag_override: true,
      tagged_addresses: { lan: { address: "1.2.3.4", port: 5 } },
      proxy: { destination_service_name: "db", upstreams: [{ destination_name: "u", local_bind_port: 7 }] },
      check: { docker_container_id: "d", tls_skip_verify: true, script_args: ["x"], deregister_critical_service_after: "1h" },
    });
    assert.equal(read.enableTagOverride, true);
    assert.deepEqual(read.taggedAddresses, { lan: { address: "1.2.3.4", port: 5 } });
    assert.deepEqual(read.proxy, { DestinationServiceName: "db", Upstreams: [{ DestinationName: "u", LocalBindPort: 7 }] });
    assert.deepEqual(read.checks, [
      { ...plainCheck, dockerContainerId: "d", tlsSkipVerify: true, args: ["x"], deregisterCriticalServiceAfter: 3_600_000 },
    ]);
  });

  it("parseServiceRegistration treats __proto__ and constructor as ordinary keys", () => {
    const service = parseServiceRegistration(parseLiteralJson('{"Name":"a","Meta":{"__proto__":"x","constructor":"y"}}'));
    assert.deepEqual(Object.entries(service.meta ?? {}), [
      ["__proto__", "x"],
      ["constructor", "y"],
    ]);
    assert.throws(() => parseServiceRegistration(parseLiteralJson('{"__proto__":1}')), {
      message: 'Request decode failed: json: unknown field "__proto__"',
    });
  });
});

describe("a definition in a file", () => {
  it("a service in a configuration file parses to the same definition as its HTTP registration", async () => {
    const fragment = `service { name="web" id="web1" tags=["a"] address="10.0.0.1" port=80 meta { v="1" } token="t"
      tagged_addresses { lan { address="10.0.0.2" port=2 } } weights { passing=3 warning=2 } enable_tag_override=true
      proxy { destination_service_name="db" config { x = 1 } upstreams { destination_name="u" local_bind_port=1 mesh_gateway { mode="local" } }
        expose { checks=true paths { path="/a" listener_port=1 } } }
      connect { native=true sidecar_service { port=5 kind="connect-proxy" } }
      checks { id="c" http="http://x" interval="10s" header { a=["b"] } } check { ttl="1m" TLSSkipVerify=true } }`;
    const { services } = await loadConfig({ ...emptySources, devMode: true, fragments: [fragment] }, configHost());
    const same = service({
      ID: "web1",
      Name: "web",
      Tags: ["a"],
      Address: "10.0.0.1",
      Port: 80,
      Meta: { v: "1" },
      Token: "t",
      TaggedAddresses: { lan: { Address: "10.0.0.2", Port: 2 } },
      Weights: { Passing: 3, Warning: 2 },
      EnableTagOverride: true,
      Proxy: {
        DestinationServiceName: "db",
        Config: { x: 1 },
        Upstreams: [{ DestinationName: "u", LocalBindPort: 1, MeshGateway: { Mode: "local" } }],
        Expose: { Checks: true, Paths: [{ Path: "/a", ListenerPort: 1 }] },
      },
      Connect: { Native: true, SidecarService: { Port: 5, Kind: "connect-proxy", Weights: { Passing: 1, Warning: 1 } } },
      Checks: [
        { CheckID: "c", HTTP: "http://x", Interval: "10s", Header: { a: ["b"] } },
        { TTL: "1m", TLSSkipVerify: true },
      ],
    });
    assert.deepEqual(services, [same]);
  });

  it("proxy.config in HCL unwraps single blocks and one-element lists, as in Consul", async () => {
    const fragment =
      'service { name="a" proxy { config { a { l = ["x"] m = [{n=1}] o = [[1]] q {x=1} q {x=2} } l3=[["x"]] s { t "u" { v = 1 } } } } }';
    const { services } = await loadConfig({ ...emptySources, devMode: true, fragments: [fragment] }, configHost());
    assert.deepEqual(services[0]?.proxy, {
      Config: { a: { l: "x", m: { n: 1 }, o: [1], q: [{ x: 1 }, { x: 2 }] }, l3: ["x"], s: { t: { u: { v: 1 } } } },
    });
  });

  it("a configuration file can define a node check, and its services default to weights of 1", async () => {
    const fragment = 'check { id="mem" args=["a","b"] interval="1s" } service { name="a" }';
    const { services, checks } = await loadConfig({ ...emptySources, devMode: true, fragments: [fragment] }, configHost());
    assert.deepEqual(checks, [{ ...plainCheck, id: "mem", args: ["a", "b"], interval: 1000 }]);
    assert.deepEqual(services[0]?.weights, { passing: 1, warning: 1 });
  });
});

describe("metadata", () => {
  it("service metadata is limited to 64 pairs, 128-character keys and 512-character values", () => {
    const errorOf = (meta: Record<string, string>): string | undefined =>
      validateServiceDefinition({ ...service({ Name: "a" }), meta });
    const pairs = (count: number): Record<string, string> =>
      Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, ""]));
    assert.equal(errorOf(pairs(64)), undefined);
    assert.equal(errorOf(pairs(65)), "Invalid Service Meta: Node metadata cannot contain more than 64 key/value pairs");
    assert.equal(errorOf({ [`k${"x".repeat(127)}`]: "v".repeat(512) }), undefined);
    assert.match(String(errorOf({ ["x".repeat(129)]: "" })), /Key is too long \(limit: 128 characters\)$/);
    assert.match(String(errorOf({ k: "v".repeat(513) })), /Value is too long \(limit: 512 characters\)$/);
    assert.equal(errorOf({ k: "€".repeat(170) }), undefined);
    assert.match(String(errorOf({ k: "€".repeat(171) })), /Value is too long/);
  });
});

it("service and check registration parsing throws only bad-request for arbitrary JSON", async () => {
  await fc.assert(
    fc.property(fc.jsonValue(), fc.boolean(), (body, service) => {
      try {
        if (service) validateServiceDefinition(parseServiceRegistration(written(body)));
        else validateCheckDefinition(parseCheckRegistration(written(body)));
      } catch (error) {
        assert.ok(error instanceof AgentError && error.code === "bad-request", String(error));
      }
    }),
  );
});

it("parseServiceRegistration throws only bad-request for arbitrary values in known fields", async () => {
  const names = [
    "Name",
    "Check",
    "Checks",
    "Proxy",
    "Connect",
    "SidecarService",
    "Upstreams",
    "Expose",
    "Paths",
    "Meta",
    "TTL",
    "Weights",
    "Args",
    "Header",
  ];
  const { value } = fc.letrec<{ value: unknown }>((tie) => ({
    value: fc.oneof(
      { depthSize: "small" },
      fc.jsonValue({ maxDepth: 1 }),
      fc.dictionary(fc.constantFrom(...names), tie("value")),
      fc.array(tie("value"), { maxLength: 3 }),
    ),
  }));
  await fc.assert(
    fc.property(value, (body) => {
      try {
        validateServiceDefinition(parseServiceRegistration(written(body)));
      } catch (error) {
        assert.ok(error instanceof AgentError && error.code === "bad-request", String(error));
      }
    }),
  );
});
