import { FetchRequest } from "../../../plugins/http/fetch-request.ts";
import { toWebRequest } from "../../../plugins/http/hono.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { directRequest } from "./support.ts";

const noBody = async () => new Uint8Array(0);
const { signal } = new AbortController();

describe("the URL that a plugin's route sees", () => {
  for (const [origin, url] of [
    ["https://example.com:8501", "https://example.com:8501/v1/a?b"],
    ["http://[::1]:8500", "http://[::1]:8500/v1/a?b"],
    ["https://example.com/other#", "https://localhost/v1/a?b"],
    ["http://user@example.com", "http://localhost/v1/a?b"],
  ] as const)
    it(`a plugin sees the URL ${url} in a request for the origin ${origin}`, () => {
      const request = { ...directRequest({ target: "/v1/a?b" }), origin: () => origin };
      assert.equal(toWebRequest(request, "/v1/a", noBody, signal).url, url);
    });

  it("a plugin sees the original URL of a request that arrives through fetch", () => {
    const request = new FetchRequest(new Request("https://example.com/v1/a?b"), { host: "", port: 0 }, undefined);
    assert.equal(toWebRequest(request, "/v1/a", noBody, signal).url, "https://example.com/v1/a?b");
  });
});
