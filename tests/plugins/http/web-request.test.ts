import { callFetchHandler } from "../../../adapters/ports/node-api/http/connection/fetch.ts";
import { IncomingRequest } from "../../../adapters/ports/node-api/http/connection/request.ts";
import { FetchRequest } from "../../../plugins/http/fetch-request.ts";
import { toWebRequest } from "../../../plugins/http/hono.ts";
import { assert, describe, it } from "../../support/harness.ts";

const noBody = async () => new Uint8Array(0);
const { signal } = new AbortController();

function incomingRequest(host: string, isSecure: boolean): IncomingRequest {
  const lines = `Host: ${host}\r\n`;
  const head = { method: "GET", target: "/v1/a?b", lines, lowerCaseLines: lines.toLowerCase() };
  return new IncomingRequest(head as never, { isSecure } as never, new Uint8Array(0));
}

describe("the URL that a handler sees", () => {
  for (const [host, url] of [
    ["example.com:8501", "https://example.com:8501/v1/a?b"],
    ["[::1]:8500", "http://[::1]:8500/v1/a?b"],
    ["example.com/other#", "https://localhost/v1/a?b"],
    ["user@example.com", "http://localhost/v1/a?b"],
    ["example.com:99999", "http://localhost/v1/a?b"],
    ["", "http://localhost/v1/a?b"],
  ] as const)
    it(`a plugin's route and the handler of serve see the URL ${url} for the Host "${host}"`, async () => {
      const request = incomingRequest(host, url.startsWith("https:"));
      assert.equal(toWebRequest(request, "/v1/a", noBody, signal).url, url);

      const fetch = async (received: Request) => new Response(null, { headers: { location: received.url } });
      const { headers } = await callFetchHandler({ fetch, limits: {} } as never, request);
      assert.deepEqual(headers, ["Location", url]);
    });

  it("a plugin sees the original URL of a request that arrives through fetch", () => {
    const request = new FetchRequest(new Request("https://example.com/v1/a?b"), { host: "", port: 0 }, undefined);
    assert.equal(toWebRequest(request, "/v1/a", noBody, signal).url, "https://example.com/v1/a?b");
  });

  it("a plugin sees the host localhost in a request whose URL has a custom scheme", () => {
    const request = new FetchRequest(new Request("app://consul/v1/a?b"), { host: "", port: 0 }, undefined);
    assert.equal(toWebRequest(request, "/v1/a", noBody, signal).url, "http://localhost/v1/a?b");
  });
});
