import { bodyStartBytes, isForeignResponse } from "../../core/formats/http-api/foreign-response.ts";
import { assert, it } from "../support/harness.ts";
import { type Exchange, httpRecording, recordedVersions } from "../support/recordings.ts";

function isTakenForProxy({ request, status, headers, body, text }: Exchange): boolean {
  const content = text ?? JSON.stringify(body) ?? "";
  return isForeignResponse({
    method: request.method,
    path: new URL(request.path, "http://agent.test").pathname,
    status,
    body: content.slice(0, bodyStartBytes),
    header: (name) => new Headers(headers).get(name),
  });
}

for (const version of recordedVersions)
  for (const file of ["calls", "config-entries", "intentions"])
    it(`no response of Consul ${version} in ${file}.json is taken for a proxy's`, () => {
      const mistaken = httpRecording(`${version}/http/${file}`)
        .filter(isTakenForProxy)
        .map(({ name }) => name);
      assert.deepEqual(mistaken, []);
    });
