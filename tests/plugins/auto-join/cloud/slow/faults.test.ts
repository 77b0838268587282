/** Clouds that throttle, refuse, break and lie. */

import { utf8 } from "../../../../../core/base/bytes.ts";
import { AgentError } from "../../../../../core/base/errors/errors.ts";
import type { HttpClient } from "../../../../../core/ports/http.ts";
import { collectFromPages } from "../../../../../plugins/auto-join/cloud/cloud.ts";
import { parseXml } from "../../../../../plugins/auto-join/cloud/xml.ts";
import { fetchJson, fetchText } from "../../../../../plugins/auto-join/request.ts";
import { assert, describe, it } from "../../../../support/harness.ts";
import { awsApis, imds, instance, xmlResponse } from "../aws.ts";
import { azureApis, clientKeys } from "../azure.ts";
import { type Api, allServers, clientOf, discover, itGives, runtime, type Setting, validToken } from "../cloud.ts";
import { gceApis, googleMetadata } from "../gce.ts";
import { kubeconfig, kubernetes, pod } from "../k8s.ts";
import { smallApis } from "../small-clouds.ts";

const apis: Record<string, Api> = {
  ...awsApis,
  ...azureApis,
  ...gceApis,
  ...smallApis,
  "http://169.254.169.254": imds(2),
  "http://169.254.0.1": googleMetadata,
  "https://k8s.example": kubernetes,
};
const machine = {
  apis,
  env: { GCE_METADATA_HOST: "169.254.0.1", HCLOUD_TOKEN: validToken },
  files: { "/me/.kube/config": kubeconfig({ server: "https://k8s.example" }, { token: validToken }) },
};

/** Unless a cloud has its own error, it throttles as in RFC 6585, section 4. */
function cloud(entry: string, host: string, throttled = () => new Response("slow down", { status: 429 })) {
  const origin = `https://${host}`;
  return {
    entry,
    throttled,
    api: apis[origin] as Api,
    withApi: (api: Api): Setting => ({ ...machine, apis: { ...apis, [origin]: api } }),
  };
}

const clouds = {
  // "Request throttling for the Amazon EC2 API"
  ec2: cloud("aws tag_key=role tag_value=server", "ec2.eu-west-1.amazonaws.com", () =>
    xmlResponse({ Response: { Errors: { Error: { Code: "RequestLimitExceeded" } } } }, 503),
  ),
  // ECS API Reference, "Common Errors"
  ecs: cloud("aws service=ecs tag_key=role tag_value=server", "ecs.eu-west-1.amazonaws.com", () =>
    Response.json({ __type: "ThrottlingException" }, { status: 400 }),
  ),
  // "Compute Engine rate quotas"
  gce: cloud("gce tag_value=server", "compute.googleapis.com", () =>
    Response.json({ error: { errors: [{ reason: "rateLimitExceeded" }] } }, { status: 403 }),
  ),
  azure: cloud(`azure ${clientKeys} tag_name=role tag_value=server`, "management.azure.com"),
  k8s: cloud('k8s label_selector="app=consul"', "k8s.example"),
  digitalocean: cloud(`digitalocean tag_name=server api_token=${validToken}`, "api.digitalocean.com"),
  hetzner: cloud('hetzner label_selector="role=server"', "api.hetzner.cloud"),
};

for (const [name, { entry, api, throttled, withApi }] of Object.entries(clouds))
  describe(`the provider for ${name}`, () => {
    let requests = 0;
    itGives(
      `${name} auto-join reads all pages when each is throttled once`,
      entry,
      withApi((request) => (requests++ % 2 === 0 ? throttled() : api(request))),
    );

    it(`${name} auto-join gives up after four throttled attempts with exponential backoff`, async () => {
      const pauses: number[] = [];
      await assert.rejects(discover(entry, { ...withApi(throttled), pauses }), new RegExp(`status ${throttled().status}`));
      assert.deepEqual(
        pauses.map((pause) => Math.floor(Math.log2(pause / 125))),
        [0, 1, 2],
      );
    });

    const expired: Api = ({ headers }) =>
      new Response(`${headers["x-amz-security-token"] ?? headers.authorization} has expired`, { status: 401 });
    itGives(
      `${name} auto-join reports credentials that stay refused, and redacts them`,
      entry,
      withApi(expired),
      /401 \(check the credentials.*: (Bearer )?hidden has expired$/,
    );

    it(`${name} auto-join uses the earlier pages, with a warning, when the last response is truncated`, async () => {
      let total = 0;
      await discover(
        entry,
        withApi((request) => {
          total++;
          return api(request);
        }),
      );

      let count = 0;
      const cutLast: Api = async (request) =>
        ++count < total ? api(request) : new Response((await (await api(request)).text()).slice(0, -9));
      const warnings: string[] = [];
      assert.match(await discover(entry, { ...withApi(cutLast), warnings }), /^10\.0\.0\.1\b/);
      assert.match(warnings.join(), /found so far.*request to https:\S+ failed: the response is not (JSON|the XML)/);
    });

    it(`${name} auto-join reads all pages when each connection breaks once`, async () => {
      const client = clientOf(machine);
      let count = 0;
      const request: HttpClient["request"] = (sent) =>
        count++ % 2 === 0 ? Promise.reject(new AgentError("connection-closed", { message: "EOF" })) : client.request(sent);
      assert.equal(await discover(entry, { ...machine, ports: { httpClient: { request } } }), allServers);
    });

    itGives(
      `${name} auto-join does not follow a redirect`,
      entry,
      withApi(() => Response.redirect("https://evil.example/", 307)),
      /status 307/,
    );

    it(`${name} auto-join names the server that returns a malformed response`, async () => {
      for (const body of ["", "null", '{"items":7,"value":{}}', "<html>Log in</html>"])
        await assert.rejects(
          discover(
            entry,
            withApi(() => new Response(body)),
          ),
          /request to https:\S+ failed: the response (is not|has no)/,
        );
    });
  });

describe("cloud auto-join in a large account", () => {
  // Compute Engine's reference of aggregatedList: a filter may compare `labels.KEY`.
  it("gce auto-join lets the API filter by the label", async () => {
    const filters = new Set<string | undefined>();
    const api: Api = (request) => {
      filters.add(request.query.filter);
      return clouds.gce.api(request);
    };
    assert.equal(await discover("gce tag_value=server label_key=stage label_value=test", clouds.gce.withApi(api)), "10.0.0.2");
    assert.deepEqual([...filters], ['labels.stage="test"']);
  });
});

describe("cloud auto-join with a faulty API", () => {
  const { entry, withApi } = clouds.k8s;
  const sending = (value: () => unknown) => withApi(() => Response.json(value()));
  const odd = [null, 1, [], { status: [] }, { status: { phase: "Running", conditions: {}, podIP: {} } }];
  itGives(
    "cloud auto-join skips malformed list items",
    entry,
    sending(() => ({ items: [...odd, pod("10.0.0.1")] })),
    "10.0.0.1",
  );
  itGives(
    "cloud auto-join fails when pagination repeats the same page",
    entry,
    sending(() => ({ items: [], metadata: { continue: "x" } })),
    /repeats the same page/,
  );

  // Kubernetes' ListOptions: with a limit, a page may be empty although it has a continue token.
  it("cloud auto-join reads on through empty pages, up to 10,000", async () => {
    const caller = { runtime, signal: new AbortController().signal };
    const readUntil =
      (last: number) =>
      async (next = "1") =>
        Number(next) === last ? { items: ["10.0.0.1"], next: undefined } : { items: [], next: `${Number(next) + 1}` };
    assert.deepEqual(await collectFromPages(caller, readUntil(10_000), (item) => [String(item)]), ["10.0.0.1"]);
    await assert.rejects(
      collectFromPages(caller, readUntil(10_001), () => []),
      /more than 10000 pages/,
    );
  });

  // The ECS API reference lists these among the errors of ListTasks, with the status 400.
  for (const __type of ["ClusterNotFoundException", "AccessDeniedException"])
    it(`ECS auto-join searches the other clusters after a ${__type}, and warns`, async () => {
      const api: Api = (request) =>
        JSON.parse(request.body).cluster === "a" ? Response.json({ __type }, { status: 400 }) : clouds.ecs.api(request);
      const warnings: string[] = [];
      assert.equal(await discover(clouds.ecs.entry, { ...clouds.ecs.withApi(api), warnings }), "10.0.0.3");
      assert.match(warnings.join(), new RegExp(__type));
    });

  itGives(
    "cloud auto-join rejects a page with more than 10,000 items",
    entry,
    sending(() => ({ items: Array(10_001).fill(0) })),
    /more than 10000 items/,
  );
  itGives(
    "cloud auto-join rejects a page with too many JSON values",
    clouds.hetzner.entry,
    clouds.hetzner.withApi(() => Response.json(Array(510_000).fill(0))),
    /too many JSON values/,
  );
  itGives(
    "cloud auto-join rejects a page above 16 MiB",
    entry,
    withApi(() => new Response(new Uint8Array(2 ** 24 + 1))),
    /longer than/,
  );
  itGives(
    "cloud auto-join rejects a large page of truncated JSON",
    entry,
    withApi(() => new Response(`{"items":[${" ".repeat(70_000)}`)),
    /not JSON/,
  );
  itGives(
    "cloud auto-join rejects an oversized JSON string",
    clouds.hetzner.entry,
    clouds.hetzner.withApi(() => Response.json(["a".repeat(600_000)])),
    /has a value of more than/,
  );
  itGives(
    "cloud auto-join rejects JSON nested more than 100 levels deep",
    clouds.hetzner.entry,
    clouds.hetzner.withApi(() => new Response("[".repeat(70_000))),
    /more than 100 levels/,
  );
  const hugeText = clouds.ec2.withApi(() => xmlResponse({ DescribeInstancesResponse: "a".repeat(100_000) }));
  itGives("cloud auto-join rejects an oversized XML text node", clouds.ec2.entry, hugeText, /is not the XML/);
  const entities = '<!DOCTYPE a [<!ENTITY e "x">]><DescribeInstancesResponse>&e;</DescribeInstancesResponse>';
  itGives(
    "cloud auto-join rejects XML that declares an entity",
    clouds.ec2.entry,
    clouds.ec2.withApi(() => new Response(entities)),
    /is not the XML/,
  );
  itGives(
    "cloud auto-join rejects a token with a line break without quoting it",
    "hetzner",
    { apis, env: { HCLOUD_TOKEN: "se\ncret" } },
    /^(?!.*cret).*field value for "authorization"/s,
  );

  it("cloud auto-join does not follow a pagination link to another server", async () => {
    const next = "https://evil.example/2";
    const lying = () => Response.json({ value: [], nextLink: next, droplets: [], links: { pages: { next } } });
    for (const one of [clouds.azure, clouds.digitalocean])
      await assert.rejects(discover(one.entry, one.withApi(lying)), /links to another server/);
  });

  it("provider=k8s rereads its token file on the next attempt", async () => {
    const files = { "/me/.kube/config": kubeconfig({ server: "https://k8s.example" }, { tokenFile: "/token" }), "/token": "old" };
    await assert.rejects(discover(entry, { apis, files }), /401.*Unauthorized/);
    files["/token"] = validToken;
    assert.equal(await discover(entry, { apis, files }), allServers);
  });

  it("cloud auto-join honours a Retry-After of seconds, but not one of an hour", async () => {
    const waits = ["3", "3600"];
    const pauses = [] as number[];
    const busy = withApi(() => new Response("", { status: 429, headers: { "retry-after": waits.shift() as string } }));
    await assert.rejects(discover(entry, { ...busy, pauses }), /status 429/);
    assert.deepEqual(pauses, [3000]);
  });
});

describe("HTTP helpers of auto-join providers", () => {
  const url = "https://a.example/";
  const callerOf = (api: Api, signal = new AbortController().signal) => ({
    runtime: { ...runtime, httpClient: clientOf({ apis: { "https://a.example": api, "https://b.example": api } }) },
    signal,
  });

  it("auto-join fetchText forwards headers on a redirect only within the same origin", async () => {
    const via = (location: string) => {
      const api: Api = (request) =>
        request.url.pathname === "/"
          ? new Response("", { status: 302, headers: { location } })
          : new Response(request.headers.key ?? "none");
      return fetchText(callerOf(api), { url, headers: { key: "mine" }, redirectsMax: 2 });
    };
    assert.deepEqual([await via("/there"), await via("https://b.example/there")], ["mine", "none"]);
    await assert.rejects(via("http://a.example/there"), /without TLS/);
    await assert.rejects(via("/"), /status 302/);
  });

  it("auto-join fetchText fails when cancelled and omits the query string from the error", async () => {
    const stopping = new AbortController();
    const hanging: Api = () => new Promise(() => stopping.abort());
    await assert.rejects(fetchText(callerOf(hanging, stopping.signal), { url: `${url}?key=mine` }), /\/": context canceled/);
  });

  it("auto-join fetchJson yields to the event loop while parsing a large response", async () => {
    const pods = Array.from({ length: 1000 }, (_, at) => pod(`é${at}€`));
    const caller = callerOf(() => Response.json(pods));
    let now = 0;
    let turns = 0;
    const soon = (fire: () => void) => {
      turns++;
      setImmediate(fire);
    };
    const clock = { ...runtime.clock, monotonic: () => now++, soon };
    assert.deepEqual(await fetchJson({ ...caller, runtime: { ...caller.runtime, clock } }, { url }), pods);
    assert.ok(turns > 10);
  });

  it("auto-join parseXml yields repeatedly while parsing a large document", async () => {
    const xml = await xmlResponse({ all: Array.from({ length: 500 }, () => instance(1)) }).text();
    assert.ok([...parseXml(utf8(xml))].length > 10);
  });
});
