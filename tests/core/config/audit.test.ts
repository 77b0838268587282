import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { configHost } from "./host.ts";

const load = (block: string) =>
  loadConfig({ ...emptySources, fragments: ['data_dir = "/data"', `audit { ${block} }`] }, configHost());

describe("the block audit", () => {
  it("the block audit takes the example of Consul Enterprise without a warning", async () => {
    const { audit, warnings } = await load(`enabled = true
      sink "My sink" {
        type = "file" format = "json" path = "/tmp/audit.json" delivery_guarantee = "best-effort"
        rotate_duration = "24h" rotate_max_files = 15 rotate_bytes = 25165824 mode = "0640"
      }
      sink "second" { name = "out" path = "/dev/stdout" }`);
    assert.deepEqual(warnings, []);
    assert.deepEqual(audit, {
      isEnabled: true,
      rpcEnabled: true,
      sinks: [
        {
          name: "My sink",
          path: "/tmp/audit.json",
          mode: 0o640,
          rotateBytes: 25165824,
          rotateDuration: 86_400_000,
          rotateMaxFiles: 15,
        },
        { name: "out", path: "/dev/stdout", stream: "stdout", mode: 0o600, rotateBytes: 0, rotateDuration: 0, rotateMaxFiles: 0 },
      ],
    });
  });

  it("the block audit ignores its sinks unless it is enabled", async () => {
    assert.deepEqual((await load('sink "a" { type = "other" }')).audit.sinks, []);
  });

  const mistakes = {
    "": /audit: there is no sink/,
    'sink "a" { path = "a" } sink "b" { path = "a" }': /two sinks have the same path/,
    'sink "a" { type = "file" }': /audit.sink\["a"\].path: must name a file/,
    'sink "a" { path = "logs/" }': /path: must name a file/,
    'sink "a" { path = "a" type = "syslog" }': /type: "syslog" is not supported. Use "file"/,
    'sink "a" { path = "a" format = "xml" }': /format: "xml" is not supported. Use "json"/,
    'sink "a" { path = "a" delivery_guarantee = "enforced" }': /"enforced" is not supported. Use "best-effort"/,
    'sink "a" { path = "a" mode = "0400" }': /mode: "0400" is not an octal mode that lets the owner write/,
    'sink "a" { path = "a" rotate_duration = "soon" }': /rotate_duration: invalid duration/,
    'sink "a" { path = "a" rotate_bytes = -1 }': /rotate_bytes: must not be negative/,
    'sink "a" { path = "/dev/stdout" rotate_bytes = 1 }': /path: \/dev\/stdout cannot be rotated/,
    'sink "a" { path = "a" rotate_max_files = 3 }': /rotate_max_files: has no effect unless files rotate/,
  };
  for (const [sinks, message] of Object.entries(mistakes))
    it(`the block audit is rejected with the sinks {${sinks}}`, () => assert.rejects(load(`enabled = true ${sinks}`), message));
});
