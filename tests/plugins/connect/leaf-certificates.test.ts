/** The certificates of services at an agent: their schedule, and who gets them. */

import { createPrivateKey, X509Certificate } from "node:crypto";
import { certificates } from "../../../adapters/ports/portable/crypto/certificates.ts";
import { createRuntime } from "../../../adapters/runtimes/node/runtime.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import { LeafCertificates } from "../../../plugins/connect/leaf-certificates.ts";
import { LeafRenewer } from "../../../plugins/connect/leaf-holder.ts";
import { aclConfig, managementSecret, tokenWith } from "../../support/acl.ts";
import { connectOf } from "../../support/connect.ts";
import { createAgent } from "../../support/embedded.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { silent } from "../../support/raft-driver.ts";
import { RaisedWarnings } from "../../support/raised-warnings.ts";
import { slowTest } from "../../support/repetitions.ts";
import { constantRandom, settle, VirtualClock } from "../../support/virtual-clock.ts";

const hour = 3_600_000;

/** Its certificates last 100 hours, and have the number of their attempt as the index. */
function holding(chance = 0.5) {
  const clock = new VirtualClock();
  const signer: { attempts: number; failure?: Error | undefined } = { attempts: 0 };
  const sign = async () => {
    const index = ++signer.attempts;
    if (signer.failure) throw signer.failure;
    return { index, cert: "", key: "", serial: "", uri: "", notBefore: clock.wall(), notAfter: clock.wall() + 100 * hour };
  };
  const warnings = new RaisedWarnings();
  const holder = new LeafRenewer({ clock, sign, warnings, random: constantRandom(chance), logger: silent, spread: () => 30_000 });
  /** The first of the roots is the active one. */
  const after = async (time: number, roots = "a", isWatcher = true) => {
    await clock.advance(time);
    return (await holder.current({ activeId: roots.charAt(0), roots: [...roots].map((id) => ({ id })) }, { isWatcher })).leaf
      .index;
  };
  return { after, signer, clock, warnings };
}

describe("leaf certificate renewal", () => {
  it("a leaf certificate is renewed after 60 to 90% of its lifetime", async () => {
    for (const [chance, hours] of [
      [0, 60],
      [0.999, 90],
    ] as const) {
      const { after } = holding(chance);
      assert.deepEqual([await after(0), await after((hours - 1) * hour), await after(hour)], [1, 1, 2]);
    }
  });

  it("a leaf certificate is renewed on time if the wall clock jumps back, and at once if it jumps ahead", async () => {
    const { after, clock } = holding(0);
    await after(0);
    clock.wallOffset = -1000 * hour;
    assert.equal(await after(60 * hour), 2);
    clock.wallOffset += 60 * hour;
    assert.equal(await after(0), 3);
  });

  it("a leaf certificate is renewed soon after a CA rotation, and at once if its root is removed", async () => {
    const { after } = holding();
    assert.deepEqual([await after(0), await after(0, "ba"), await after(30_000, "ba"), await after(0, "c")], [1, 1, 2, 3]);
  });

  it("the first read after a CA rotation gets a new leaf certificate, unless it is a blocking query", async () => {
    const { after } = holding();
    assert.deepEqual([await after(0), await after(hour, "ba", false), await after(0, "ba", false)], [1, 2, 2]);
  });

  it("a leaf certificate is served until it expires while failed renewals are retried with a delay", async () => {
    const { after, signer } = holding();
    await after(0);
    signer.failure = new Error("no leader");
    assert.deepEqual([await after(99 * hour), await after(1000), signer.attempts], [1, 1, 2]);
    await assert.rejects(after(hour), /no leader/);
    signer.failure = undefined;
    assert.equal(await after(0), 4);
  });

  it("a failed renewal raises leaf-renewal-failing until one succeeds", async () => {
    const { after, signer, warnings } = holding();
    await after(0);
    signer.failure = new Error("the CA is broken");
    await after(91 * hour);
    assert.deepEqual(warnings.names, ["leaf-renewal-failing"]);
    signer.failure = undefined;
    await after(hour);
    assert.deepEqual(warnings.names, []);
  });

  it("a leaf certificate is no longer served once its renewal fails with permission denied", async () => {
    const { after, signer } = holding();
    await after(0);
    signer.failure = new AgentError("permission-denied", { message: "denied" });
    await assert.rejects(after(91 * hour), /denied/);
  });
});

describe("LeafCertificates", () => {
  const connect = { enabled: true };

  it("LeafCertificates shares one certificate among readers and unblocks them after a CA rotation", async () => {
    await using server = await createAgent({ config: { connect } });
    await using client = await createAgent({ config: { server: false, node_name: "c1", retry_join: [server.joinAddress] } });
    const leaves = connectOf(client).leafCertificates;
    const [{ leaf }, twin] = await Promise.all([leaves.read("web"), leaves.read("web")]);
    assert.equal(twin.leaf, leaf);
    assert.ok(new X509Certificate(leaf.cert).checkPrivateKey(createPrivateKey(leaf.key)));
    assert.equal((await leaves.read("web", {}, { minIndex: leaf.index, wait: 5 })).leaf, leaf);
    const waiting = leaves.read("web", {}, { minIndex: leaf.index, wait: 0 });
    const PrivateKey = (await certificates.createKeys()).privateKey;
    await connectOf(server).ca.configure({ provider: "consul", config: { PrivateKey }, isForced: false });
    assert.notEqual(new X509Certificate((await waiting).leaf.cert).issuer, new X509Certificate(leaf.cert).issuer);
  });

  slowTest("LeafCertificates serves a burst of services that exceeds csr_max_per_second", async () => {
    await using agent = await createAgent({ config: { connect: { ...connect, ca_config: { csr_max_per_second: 4 } } } });
    await assert.doesNotReject(
      Promise.all(Array.from({ length: 14 }, (_, at) => connectOf(agent).leafCertificates.read(`s${at}`))),
    );
  });

  it("LeafCertificates generates private keys one at a time, even after a failure", async () => {
    await using agent = await createAgent({ config: { connect } });
    const steps: string[] = [];
    const createKeys = async () => {
      steps.push("begin");
      await settle();
      steps.push("end");
      throw new Error("broken");
    };
    const runtime = {
      ...createRuntime({ logSink() {} }),
      certificates: { ...certificates, createKeys },
    };
    const leaves = new LeafCertificates(agent.api, runtime, connectOf(agent).ca);
    await Promise.allSettled([leaves.read("a"), leaves.read("b")]);
    assert.deepEqual(steps, ["begin", "end", "begin", "end"]);
  });

  slowTest("LeafCertificates does not let failed requests evict a cached certificate", async () => {
    await using agent = await createAgent({ config: { connect } });
    const runtime = { ...createRuntime({ logSink() {} }), certificates: { ...certificates } };
    const leaves = new LeafCertificates(agent.api, runtime, connectOf(agent).ca);
    const { leaf } = await leaves.read("web");
    runtime.certificates.createKeys = () => Promise.reject("broken");
    for (let at = 0; at < 8200; at++) await leaves.read(`s${at}`).catch(() => {});
    assert.equal((await leaves.read("web")).leaf, leaf);
  });

  it("LeafCertificates caches per token and denies even a blocking read when the token loses permission", async () => {
    await using agent = await createAgent({ config: { ...aclConfig, connect } });
    const { acl } = agent.api;
    const leaves = connectOf(agent).leafCertificates;
    const token = await tokenWith(agent.fetch, 'service "web" { policy = "write" }');
    const { leaf } = await leaves.read("web", { token });
    assert.notEqual((await leaves.read("web", { token: managementSecret })).leaf.key, leaf.key);
    const ended = assert.rejects(leaves.read("web", { token }, { minIndex: leaf.index, wait: 0 }), /Permission denied/);
    const emptied = { method: "PUT", body: "{}", headers: { "X-Consul-Token": managementSecret } };
    assert.equal((await agent.fetch(`/v1/acl/token/${(await acl.resolve(token)).accessor}`, emptied)).status, 200);
    await ended;
    await assert.rejects(leaves.read("web", { token }), /Permission denied/);
  });
});
