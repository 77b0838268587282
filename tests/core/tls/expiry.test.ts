import { noWarnings, Warnings } from "../../../core/base/warnings/warnings.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { noMetrics } from "../../../core/ports/mod.ts";
import { ExpiryMonitor } from "../../../core/tls/expiry.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { configHost } from "../config/host.ts";

const day = 86_400_000;

/** The first and the last day of a certificate's validity. */
type Days = readonly [number, number];

describe("the expiry of a certificate", () => {
  it("TLS certificate expiry is reported as a gauge, a daily warning in the last 30 days, then an error", async () => {
    const { tls } = await loadConfig({ ...emptySources, fragments: ['data_dir = "/data" cert_file = "a"'] }, configHost());
    let now = 0;
    let seconds = 0;
    const lines: string[] = [];
    const expiry = new ExpiryMonitor({
      clock: { wall: () => now },
      warnings: noWarnings,
      logger: { log: (level) => void lines.push(`${now / day} ${level}`) },
      metrics: { ...noMetrics, gauge: () => ({ set: (value) => (seconds = value) }) },
    });
    const files = { authorities: [], identity: { pem: "", keyPem: "", startsAt: 0, expiresAt: 40 * day } };
    expiry.follow({ config: tls, rpc: files, https: files }, undefined);
    assert.deepEqual(expiry.stats(), { tls: { cert_expires: "1970-02-10T00:00:00Z (in 40 days)" } });
    for (const days of [9.5, 10, 10.5, 11, 39.5, 40, 40.5]) {
      now = days * day;
      expiry.emitMetrics();
      assert.equal(seconds, (40 - days) * 86_400);
    }
    assert.deepEqual(lines, ["10 warn", "11 warn", "39.5 warn", "40 error"]);
  });

  it("the expiry gauge of a TLS certificate ends when a reload removes the certificate", async () => {
    const { tls: config } = await loadConfig(
      { ...emptySources, fragments: ['data_dir = "/data" cert_file = "a"'] },
      configHost(),
    );
    const ended: string[] = [];
    const expiry = new ExpiryMonitor({
      clock: { wall: () => 0 },
      warnings: noWarnings,
      logger: { log() {} },
      metrics: { ...noMetrics, gauge: (name) => ({ set() {}, remove: () => void ended.push(name) }) },
    });
    const files = { authorities: [], identity: { pem: "", keyPem: "", startsAt: 0, expiresAt: 400 * day } };

    expiry.follow({ config, rpc: files, https: files }, undefined);
    expiry.follow({ config, rpc: files, https: files }, undefined);
    assert.deepEqual(ended, []);

    const noFiles = { authorities: [], identity: undefined };
    expiry.follow({ config, rpc: noFiles, https: noFiles }, undefined);
    assert.deepEqual(ended, ["agent.tls.cert.expiry"]);
  });

  const valid = [0, 400] as const;
  const cases: readonly (readonly [string, Partial<Record<"cert" | "https", Days> & { cas: readonly Days[] }>, string])[] = [
    ["valid certificates cause no warning", {}, ""],
    ["a certificate in its last 30 days is reported as expiring", { cert: [0, 130] }, "certificate-expiring"],
    ["an expired certificate is reported as expired", { cert: [0, 100] }, "certificate-expired"],
    ["an expired HTTPS certificate has a warning of its own", { https: [0, 99] }, "https-certificate-expired"],
    ["an expired CA is reported as expired", { cas: [[0, 99]] }, "certificate-expired"],
    ["an expired CA beside a valid one is only reported as expiring", { cas: [[0, 99], valid] }, "certificate-expiring"],
    ["a certificate from the future is reported as not yet valid", { cert: [101, 400] }, "certificate-not-yet-valid"],
    ["a CA from the future beside a valid one causes no warning", { cas: [[101, 400], valid] }, ""],
  ];
  for (const [name, { cert = valid, https = valid, cas = [valid] }, code] of cases)
    it(name, async () => {
      const fragment = 'data_dir = "/data" ca_file = "ca" cert_file = "a" tls { https { cert_file = "b" key_file = "c" } }';
      const { tls: config } = await loadConfig({ ...emptySources, fragments: [fragment] }, configHost());
      const clock = { now: 0, wall: () => 100 * day, monotonic: () => clock.now };
      const warnings = new Warnings(clock);
      const expiry = new ExpiryMonitor({ clock, logger: { log() {} }, metrics: noMetrics, warnings });
      const pem = ([from, until]: Days) => ({ pem: "", keyPem: "", startsAt: from * day, expiresAt: until * day });
      const files = (own: Days, authorities: readonly Days[]) => ({ identity: pem(own), authorities: authorities.map(pem) });

      expiry.follow({ config, rpc: files(cert, cas), https: files(https, cas) }, undefined);
      clock.now = day;
      assert.equal(
        warnings
          .list()
          .map((warning) => warning.code)
          .join(),
        code,
      );

      expiry.follow({ config, rpc: files(valid, [valid]), https: files(valid, [valid]) }, undefined);
      assert.deepEqual(warnings.list(), []);
    });
});
