/**
 * The tests of Consul 1.8.7's official Go client. Most of them start the `consul` that they find on
 * the PATH. `scripts/peers/go-client` compiles them. It does not change the tests, but it renews
 * their expired certificates, and makes their helper wait longer for an agent to start.
 *
 *   GO_TESTS='Lock|Semaphore' scripts/test go-client    only the tests whose names match
 *   GO_AGAINST=real scripts/test go-client              against the real Consul
 */
import { execFileSync } from "node:child_process";
import { delimiter, dirname, join } from "node:path";
import { assert, describe, it } from "../../support/harness.ts";
import { findGoTests, findPeer } from "../../support/peer.ts";
import { consulPath, type Finished, missingProgram, root, run, temporaryFolder } from "../../support/program.ts";
import { missingNamespaces } from "../../support/throwaway-system.ts";
import { waitLimit } from "../../support/wait-limit.ts";

/** Go's helper always waits two seconds for an agent. Other tests fill that time. */
const concurrency = 6;

const consul = process.env["GO_AGAINST"] === "real" ? findPeer("consul") : { path: consulPath };

/**
 * Runs one test in a process of its own, because a panic ends all tests of a process.
 *
 * The namespaces keep Go's ports apart from those of other tests, and end agents that are left
 * over.
 */
function runAlone(tests: string, name: string, agent: string): Promise<Finished> {
  const apart = ["--net", "--pid", "--mount-proc", "--kill-child", "sh", "-c", 'ip link set lo up && "$@"; exit', "sh"];
  return run("unshare", [...apart, tests, "-test.v", `-test.timeout=${waitLimit}ms`, `-test.run=^${name}$`], {
    cwd: dirname(tests),
    env: {
      PATH: join(root, "tests/interop/go-path") + delimiter + process.env["PATH"],
      GO_CONSUL: agent,
      // The certificates of the tests name their host as Go before 1.15 allowed.
      GODEBUG: "x509ignoreCN=0",
      TMPDIR: temporaryFolder(),
    },
  });
}

const routeIsUnknown = (output: string): void => assert.match(output, /Unexpected response code: 404 \(\)/);

/** The tests that fail with our agent, and how (tests/interop/README.md). */
const knownFailures: Readonly<Record<string, (output: string) => void>> = {
  TestAPI_ClientTLSOptions(output) {
    assert.deepEqual(output.match(/(?<=--- FAIL: \w+\/)\S+/g), ["client_without_cert,_validation"], output);
    assert.match(output, /remote error: tls: certificate required/);
  },
  // Consul 1.11 removed the legacy ACL API.
  TestAPI_ACLCreateDestroy: routeIsUnknown,
  TestAPI_ACLCloneDestroy: routeIsUnknown,
  TestAPI_ACLInfo: routeIsUnknown,
  TestAPI_ACLList: routeIsUnknown,
  TestAPI_RulesTranslate_FromToken: routeIsUnknown,
  TestAPI_RulesTranslate_Raw: routeIsUnknown,
  // Consul 1.21 has a second built-in policy.
  TestAPI_ACLPolicy_List: (output) => assert.match(output, /should have 4 item\(s\), but has 5/),
  // Connect is on by default since Consul 1.14.
  TestAPI_AgentConnectCARoots_empty: (output) => assert.match(output, /An error is expected but got nil/),
  TestAPI_ConnectCARoots_empty: (output) => assert.match(output, /An error is expected but got nil/),
  // Consul 1.21 gives nodes this meta key, leaves empty meta out, and names a target's partition.
  TestAPI_CatalogNodes: (output) => assert.match(output, /\+ .*"consul-version"/),
  TestAPI_ClientTxn: (output) => assert.match(output, /[-+] .*"consul-version"/),
  TestAPI_ConnectIntentionCreateListGetUpdateDelete: (output) => assert.match(output, /\+ Meta: .*<nil>/),
  TestAPI_DiscoveryChain_Get: (output) => assert.match(output, /\+ +StartNode: .*"resolver:web\.default\.default\.dc1"/),
  // Consul 1.21 refuses this protocol, too.
  TestAPI_ConfigEntries: (output) => assert.match(output, /Protocol must be one of .* not "udp"/),
  // Their versions of 1.21 expect these answers (tests/recordings/api-package.test.ts).
  TestAPI_AgentConnectAuthorize: (output) => assert.match(output, /expected: "Default behavior configured by ACLs"/),
  TestAPI_AgentMetrics: (output) => assert.match(output, /missing runtime metrics/),
  TestAPI_AgentService: (output) => assert.match(output, /\+ +ContentHash: .*"1d5d568c14309fa8"/),
  TestAPI_ConnectCAConfig_get_set: (output) => assert.match(output, /\+ +RotationPeriod: \(time\.Duration\) 0/),
};

function namesOf(tests: string): readonly string[] {
  const listed = execFileSync(tests, [`-test.list=${process.env["GO_TESTS"] ?? "."}`], { encoding: "utf8" });
  return listed.match(/^Test\w+$/gm) ?? [];
}

function skipAll(title: string, reason: string): void {
  console.log(`SKIPPED: ${reason}`);
  it(title, { skip: reason });
}

describe("the official Go client", { concurrency }, () => {
  const skip = missingNamespaces("running Go's tests") || missingProgram("ip", "iproute2");
  for (const goPackage of ["api", "api/watch"]) {
    const tests = findGoTests(goPackage);
    if ("missing" in tests) return skipAll(goPackage, tests.missing);
    if ("missing" in consul) return skipAll(goPackage, consul.missing);
    for (const name of namesOf(tests.path)) {
      const differs = consul.path === consulPath ? knownFailures[name] : undefined;
      it(`Go client ${goPackage}: ${name}${differs ? " fails only for a known difference" : ""}`, { skip }, async () => {
        const { code, stdout, stderr } = await runAlone(tests.path, name, consul.path);
        if (differs) return differs(stdout);
        assert.ok(code === 0 && stdout.includes(`--- PASS: ${name} `), stdout + stderr);
      });
    }
  }
});
