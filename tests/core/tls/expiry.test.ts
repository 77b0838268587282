import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { noMetrics } from "../../../core/ports/mod.ts";
import { ExpiryMonitor } from "../../../core/tls/expiry.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { configHost } from "../config/host.ts";

const day = 86_400_000;

describe("the expiry of a certificate", () => {
  it("TLS certificate expiry is reported as a gauge, a daily warning in the last 30 days, then an error", async () => {
    const { tls } = await loadConfig({ ...emptySources, fragments: ['data_dir = "/data" cert_file = "a"'] }, configHost());
    let [now, seconds] = [0, 0];
    const lines: string[] = [];
    const expiry = new ExpiryMonitor({
      clock: { wall: () => now },
      logger: { log: (level) => void lines.push(`${now / day} ${level}`) },
      metrics: { ...noMetrics, gauge: () => ({ set: (value) => (seconds = value) }) },
    });
    const files = { authorities: [], identity: { pem: "", keyPem: "", expiresAt: 40 * day } };
    expiry.follow({ config: tls, rpc: files, https: files }, undefined);
    assert.deepEqual(expiry.stats(), { tls: { cert_expires: "1970-02-10T00:00:00Z (in 40 days)" } });
    for (const days of [9.5, 10, 10.5, 11, 39.5, 40, 40.5]) {
      now = days * day;
      expiry.emitMetrics();
      assert.equal(seconds, (40 - days) * 86_400);
    }
    assert.deepEqual(lines, ["10 warn", "11 warn", "39.5 warn", "40 error"]);
  });
});
