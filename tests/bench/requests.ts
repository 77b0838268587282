/** The time that counting adds to each request. Run it with `node tests/bench/requests.ts`, or Bun. */
import { RequestMonitor } from "../../core/agent/requests/requests.ts";
import { disabledAclApi } from "../../core/api/acl.ts";
import { noMetrics } from "../../core/ports/telemetry.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

const requests = 2_000_000;
const operations = ["KVS.Get", "Health.ServiceNodes", "Catalog.Register", "KVS.Apply"];

function nanosecondsPerRequest(callers: number, hasAcls: boolean): number {
  const options = { clock: new VirtualClock(), logger: { log() {} }, metrics: noMetrics, hasAcls };
  const monitor = new RequestMonitor({ ...options, acl: () => disabledAclApi, members: () => [] });
  const addresses = Array.from({ length: callers }, (_, at) => ({ host: `10.0.${at >> 8}.${at & 255}`, port: 1 }));
  const headers = addresses.map(() => `X-Consul-Token: ${crypto.randomUUID()}`);

  const begun = performance.now();
  for (let count = 0; count < requests; count++) {
    const caller = count % callers;
    // Each request has a new string for its secret, whose hash is not cached.
    const secret = hasAcls ? headers[caller]!.slice(16) : undefined;
    monitor.count(addresses[caller], secret, operations[count & 3]!, 0);
    if (monitor.needsReport(1, false)) throw new Error("A fast read needs no report");
  }
  return ((performance.now() - begun) * 1e6) / requests;
}

for (const hasAcls of [false, true])
  for (const callers of [1, 100, 5000])
    console.log(`${callers} callers, ACLs ${hasAcls ? "on" : "off"}: ${nanosecondsPerRequest(callers, hasAcls).toFixed(0)} ns`);
