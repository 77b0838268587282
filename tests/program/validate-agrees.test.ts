/** Gives the same file to `consul validate` and to `consul agent`, both inside this process. */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../adapters/composition/main.ts";
import { createRuntime } from "../../adapters/runtimes/node/runtime.ts";
import { configKeys } from "../../core/config/schema/keys.ts";
import type { Host } from "../../core/ports/host.ts";
import { freePorts } from "../support/free-ports.ts";
import { assert, describe, it } from "../support/harness.ts";
import { temporaryFolder } from "../support/program.ts";
import { fc } from "../support/property.ts";

const [http = 0, dns = 0, server = 0, serf_lan = 0, serf_wan = 0] = await freePorts(5);
const ports = { http, dns, server, serf_lan, serf_wan };

interface Outcome {
  readonly isAccepted: boolean;
  readonly output: string;
}

/** An agent is stopped as soon as it runs. */
async function consul(...argv: string[]): Promise<Outcome> {
  let output = "";
  const terminators: (() => void)[] = [];
  const print = (text: string | Uint8Array): void => {
    output += text;
    if (String(text).includes("Consul agent running!")) for (const terminate of terminators) terminate();
  };
  const runtime = createRuntime({ logSink: (line) => print(`${line}\n`) });
  const host: Host = {
    ...runtime.host,
    argv,
    env: {},
    stdout: print,
    stderr: print,
    outputInBackground() {},
    onSignal: (signal, listener) => void (signal === "SIGTERM" && terminators.push(listener)),
  };
  await runCommand({ ...runtime, host }, undefined);
  return { isAccepted: /Consul agent running!|Configuration is valid!/.test(output), output };
}

function filesWith(...settings: readonly object[]): { readonly directory: string; readonly dataDir: string } {
  const directory = temporaryFolder();
  const dataDir = join(directory, "data");
  const base = { data_dir: dataDir, bind_addr: "127.0.0.1", server: true, leave_on_terminate: false, ports };
  for (const [at, content] of [base, ...settings].entries())
    writeFileSync(join(directory, `${at}.json`), JSON.stringify(content));
  return { directory, dataDir };
}

/** Resolves with the outcome of `validate`. */
async function assertAgreement(...settings: readonly object[]): Promise<Outcome> {
  const { directory, dataDir } = filesWith(...settings);
  const validated = await consul("validate", directory);
  assert.equal(existsSync(dataDir), false, "validate has created the data directory");
  const started = await consul("agent", `-config-dir=${directory}`);
  assert.equal(validated.isAccepted, started.isAccepted, `${JSON.stringify(settings)}\n${validated.output}\n${started.output}`);
  return validated;
}

const logs = join(temporaryFolder(), "logs");
mkdirSync(logs);

const mistakes: readonly (readonly [subject: string, settings: object, message: RegExp])[] = [
  ["a default policy in capitals", { acl: { enabled: true, default_policy: "Deny" } }, /default ACL policy: Deny/],
  ["an unknown down policy", { acl: { down_policy: "Extend-Cache" } }, /down ACL policy/],
  ["a gossip key that is encoded twice", { encrypt: btoa(btoa("k".repeat(32))) }, /key size/],
  ["a malformed node ID", { node_id: "n1" }, /NodeID is invalid/],
  ["a join code that is cut off", { join_code: "x" }, /join code is mistyped/],
  ["a datacenter that does not fit into gossip", { datacenter: "x".repeat(600) }, /datacenter cannot be longer/],
  ["a log_file that is a directory", { log_file: logs }, /log_file .* is a directory. To log into it/],
  ["a pid_file that is a directory", { pid_file: logs }, /pid_file .* is a directory/],
  ["TLS verification without a CA", { verify_outgoing: true }, /no CA certificate/],
  ["two listeners on one port", { ports: { dns_tls: http } }, /dns_tls and http cannot both listen/],
  ["a socket mode that is not octal", { addresses: { http: `unix://${logs}/s` }, unix_sockets: { mode: "rw" } }, /mode/],
  ["a watch without its key", { watches: [{ type: "key", args: ["true"] }] }, /single key/],
  ["a check without an interval", { check: { name: "c", tcp: `127.0.0.1:${http}` } }, /Interval/],
  ["a check of an unknown service", { check: { name: "c", ttl: "1s", service_id: "web" } }, /"web" does not exist/],
  ["a service without a name", { service: { port: 80 } }, /name/i],
  ["a snapshot target that nothing provides", { snapshot_schedule: { path: "s4://b", interval: "1h" } }, /no target/],
];

/** These name files or other machines, or change how the test reads and stops the agent. */
const keysWithOwnCases =
  /join|addr|_dir|_file|_path|^ports|recursors|gateways|atlas|syslog|restore|^auto_(enc|conf)|leave_on|log_json|[[*]/;
const valuesByType: Readonly<Record<string, readonly unknown[]>> = {
  bool: [true, false],
  int: [-1, 0, 1, 7, 100_000],
  float: [-1, 0, 0.5],
  duration: ["-1s", "0s", "1s", "100000h"],
  string: ["", "x", "Deny", "a b", "x".repeat(600)],
  strings: [[""], ["x"], ["a b"]],
  map: [{ "": "" }, { x: "y" }],
};
const oddSettings = configKeys
  .filter(({ key, status }) => status === "built" && !keysWithOwnCases.test(key))
  .flatMap(({ key, type }) =>
    (valuesByType[type] ?? []).map((value) => key.split(".").reduceRight((inner, name) => ({ [name]: inner }), value) as object),
  );

describe("consul validate and the start of an agent", () => {
  for (const [subject, settings, message] of mistakes)
    it(`consul validate refuses ${subject}, as the agent does`, async () => {
      const { isAccepted, output } = await assertAgreement(settings);
      assert.match(output, message);
      assert.equal(isAccepted, false);
    });

  it("consul validate accepts exactly those random configurations with which the agent starts", async () => {
    const outcomes = new Set<boolean>();
    const role = fc.constantFrom({}, { server: false }, { acl: { enabled: true } }, { log_file: `${logs}/` });
    const settings = fc.array(fc.nat(oddSettings.length - 1), { minLength: 1, maxLength: 3 });
    await fc.assert(
      fc.property(role, fc.noBias(settings), async (role, picks) => {
        const { isAccepted } = await assertAgreement(role, ...picks.map((at) => oddSettings[at] as object));
        outcomes.add(isAccepted);
      }),
      { numRuns: 40 },
    );
    assert.equal(outcomes.size, 2);
  });

  it("consul validate ignores the gossip key of a snapshot copy, as the agent does", async () => {
    const { isAccepted } = await assertAgreement({ snapshot_copy: true, encrypt: "eA==" });
    assert.equal(isAccepted, true);
  });

  it("consul validate accepts a check whose service may have been registered through the API", async () => {
    const { directory, dataDir } = filesWith({ check: { name: "c", ttl: "1s", service_id: "web" } });
    mkdirSync(join(dataDir, "services"), { recursive: true });
    assert.equal((await consul("validate", directory)).output, "Configuration is valid!\n");
  });

  const validateEntry = (entry: string, more = {}) => consul("validate", filesWith({ retry_join: [entry], ...more }).directory);

  for (const [entry, message] of [
    ["provider=aws tag_value=server", /the key tag_key is missing/],
    ["provider=aws tag_key=a owner=ops", /unknown key owner/],
    ["provider=aws tag_key=a addr_type=private", /addr_type must be one of/],
    ["provider=azure tag_name=a", /set either tag_name and tag_value/],
    ["provider=gce label_key=a", /set tag_value/],
    ["provider=k8s host_network=maybe", /host_network/],
    ["provider=mdns v4=false v6=false", /cannot both be false/],
    ["provider=srv service=consul", /give either/],
    ["provider=dns name=a port=http", /port must be/],
  ] as const)
    it(`consul validate refuses the entry "${entry}", which can never join`, async () => {
      const { isAccepted, output } = await validateEntry(entry);
      assert.match(output, /retry_join: provider=/);
      assert.match(output, message);
      assert.equal(isAccepted, false);
    });

  it("consul validate only warns of an entry that a plugin may understand", async () => {
    assert.match((await validateEntry("provider=aliyun")).output, /unknown provider.*is valid/s);
    assert.match((await validateEntry("provider=aws", { plugins: { "./aws.mjs": {} } })).output, /tag_key is missing.*is valid/s);
    assert.equal((await validateEntry("provider=aws tag_key=a")).output, "Configuration is valid!\n");
  });
});
