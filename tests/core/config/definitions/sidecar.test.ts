import { serviceDefinition } from "../../../../core/config/definitions/defaults.ts";
import { sidecarOf } from "../../../../core/config/definitions/sidecar.ts";
import { assert, describe, it } from "../../../support/harness.ts";

describe("the default check of a sidecar", () => {
  const proxy = { LocalServiceAddress: "127.0.0.4" };
  const rows = [
    ["its own address", "127.0.0.2", { address: "::1", proxy }, "[::1]:21000"],
    ["the address of its service", "127.0.0.2", { proxy }, "127.0.0.2:21000"],
    ["the local address of its service, if neither has an address", "", { proxy }, "127.0.0.4:21000"],
    ["loopback, if no address is given", "", {}, "127.0.0.1:21000"],
  ] as const;
  for (const [title, address, given, expected] of rows)
    it(`a sidecar's default check connects to ${title}`, () => {
      const service = serviceDefinition({ name: "web", address, sidecar: serviceDefinition(given) });
      assert.equal(sidecarOf(service, () => 21_000)?.checks[0]?.tcp, expected);
    });
});
