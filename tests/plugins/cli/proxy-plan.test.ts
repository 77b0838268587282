/** The listeners that `consul connect proxy` makes of flags and registrations. */
import { listenerLogName, planOfFlags, planOfRegistration } from "../../../plugins/cli/proxy/plan.ts";
import { assert, describe, it } from "../../support/harness.ts";

const flags = { service: "web", listen: "", "service-addr": "", upstream: [] };

describe("the listeners of consul connect proxy", () => {
  it("`consul connect proxy -upstream` binds to loopback unless it names a host", () => {
    const { listeners } = planOfFlags({ ...flags, upstream: ["near.query:[::1]:2", "db:1"] });
    assert.deepEqual(listeners.map(listenerLogName), ["127.0.0.1:1->service:default/db", "[::1]:2->prepared_query:default/near"]);
  });

  it("`consul connect proxy` reports each missing or invalid flag", () => {
    for (const [changes, error] of [
      [{ service: "" }, /-service or -proxy-id must be specified/],
      [{ listen: ":1" }, /-service-addr must be specified/],
      [{ listen: "80" }, /-listen: address 80: missing port/],
      [{ upstream: ["db"] }, /should be name:addr/],
      [{ upstream: ["db.node:1"] }, /Upstream type must be/],
      [{ upstream: ["db:65536"] }, /between 1 and 65535/],
      [{ upstream: ["a:1", "b:1"] }, /an address of its own/],
    ] as const)
      assert.throws(() => planOfFlags({ ...flags, ...changes }), error);
  });

  it("`consul connect proxy` binds a registered upstream to loopback, and refuses one that it cannot restrict", () => {
    const planWith = (fields: object) => {
      const proxy = { DestinationServiceName: "web", Upstreams: [{ DestinationName: "db", LocalBindPort: 2, ...fields }] };
      return planOfRegistration({ ID: "p", Kind: "connect-proxy", Address: "10.0.0.1", Port: 1, Proxy: proxy });
    };
    assert.deepEqual(planWith({}).listeners[1]?.at, { host: "127.0.0.1", port: 2 });
    assert.throws(() => planWith({ LocalBindSocketPath: "/run/db" }), /a Unix socket, which this proxy lacks/);
    assert.throws(() => planWith({ DestinationPeer: "other" }), /an upstream at a peer, which this proxy lacks/);
  });

  it("`consul connect proxy` prefers the addresses in Proxy.Config to the registered ones", () => {
    const Config = { bind_address: "::", bind_port: "3", local_service_address: "app:4", handshake_timeout_ms: 5 };
    const proxy = { DestinationServiceName: "web", LocalServicePort: 2, Config };
    assert.deepEqual(
      planOfRegistration({ ID: "p", Kind: "connect-proxy", Address: "10.0.0.1", Port: 1, Proxy: proxy }).listeners,
      [{ kind: "inbound", at: { host: "::", port: 3 }, to: { host: "app", port: 4 }, timeout: 1000, handshakeTimeout: 5 }],
    );
  });
});
