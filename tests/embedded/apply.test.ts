/** `consul apply` and `consul dump`, against an agent with ACLs. Each test has its own names. */
import { Buffer } from "node:buffer";
import { sign } from "node:crypto";
import { readdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { aclConfig, hcl, managementSecret, tokenWith } from "../support/acl.ts";
import { aclApi } from "../support/acl-api.ts";
import {
  type Consul,
  checkLifecycle,
  checkRenames,
  consulAt,
  directoryWith,
  editFiles,
  type FileChanges,
  jwtConfig,
  type Outcome,
  signingKeys,
  summaryOf,
} from "../support/apply.ts";
import { type AgentHandle, createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { temporaryFolder } from "../support/program.ts";
import { root } from "../support/system.ts";

let agent: AgentHandle;
let consul: Consul;
const as = (token: string, options?: Parameters<typeof consulAt>[2]): Consul => consulAt(String(agent.url), token, options);
const keysBelow = async (prefix: string) => (await consul("kv", "get", "-recurse", prefix)).stdout.split("\n").filter(Boolean);

const policyId = async (name: string) => (await aclApi(agent.fetch)(`GET policy/name/${name}`)).ID;

async function assertFails(running: Promise<Outcome>, message: RegExp): Promise<void> {
  const { code, stderr } = await running;
  assert.match(stderr, message);
  assert.equal(code, 1);
}

describe("consul apply", () => {
  before(async () => {
    agent = await createAgent({ config: aclConfig });
    consul = as(managementSecret);
  });
  after(() => agent.stop());

  it("apply creates, updates, dumps and prunes every kind, and a second run changes nothing", async () => {
    await using empty = await createAgent({ config: aclConfig });
    await checkLifecycle(consulAt(String(empty.url), managementSecret));
  });

  it("apply reverts in place the records whose names were changed by hand", () =>
    checkRenames(String(agent.url), managementSecret));

  it("a dry run prints an escaped diff, exits with 2 and writes nothing; a real run reverts the change by hand", async () => {
    const directory = directoryWith("drift", { "kv/drift/a": "one\ntwo\n" });
    await summaryOf(consul("apply", directory));
    await consul("kv", "put", "drift/a", "one\n\x1b[2J\n");

    const diff = "@@ -1,2 +1,2 @@\n one\n-\\x1b[2J\n+two\n";
    const stdout = `~ key drift/a\n${diff.replace(/^(?=.)/gm, "    ")}Plan: 0 to create, 1 to update, 0 to delete.\n`;
    assert.deepEqual(await consul("apply", "-dry-run", directory), { code: 2, stdout, stderr: "" });
    const json = await consul("apply", "-dry-run", "-format=json", directory);
    const Diff = diff.replace("\\x1b", "\x1b");
    const change = { Action: "update", Kind: "key", Name: "drift/a", File: `${directory}/kv/drift/a`, Diff };
    assert.deepEqual([json.code, JSON.parse(json.stdout).Changes], [2, [change]]);

    const { stderr } = await as(managementSecret, { isTerminal: true })("apply", directory);
    assert.ok(stderr.includes("Applied 1 of 1 changes") && stderr.endsWith("\r\x1b[K"), stderr);
    assert.equal((await consul("kv", "get", "drift/a")).stdout, "one\ntwo\n\n");
  });

  it("apply deletes only with -prune, and only what no other directory owns", async () => {
    const directory = directoryWith("prune", { "kv/prune/kept": "1", "kv/prune/gone": "2", "kv/prune/moved": "3" });
    await summaryOf(consul("apply", directory));
    await summaryOf(consul("apply", directoryWith("neighbour", { "kv/prune/moved": "3" })));
    await consul("kv", "put", "prune/foreign", "4");
    editFiles(directory, { "kv/prune/gone": null, "kv/prune/moved": null });

    assert.match((await consul("apply", directory)).stdout, /^\? key prune\/gone has no file any more; -prune would delete it$/m);
    assert.equal((await keysBelow("prune/")).length, 4);
    assert.match((await consul("apply", "-prune", directory)).stdout, /prune\/moved .* "neighbour" also owns it/);
    assert.deepEqual(await keysBelow("prune/"), ["prune/foreign:4", "prune/kept:1", "prune/moved:3"]);

    await consul("kv", "put", "prune/gone", "by hand");
    assert.equal(await summaryOf(consul("apply", "-prune", directory)), "No changes.");
  });

  it("an empty, wrong or misspelled directory, or a missing permission, deletes nothing", async () => {
    const files = { "kv/safe/a/1": "1", "kv/safe/b/1": "2", "kv/safe/c/1": "3" };
    await summaryOf(consul("apply", directoryWith("safe", files)));
    const prune = (changed: FileChanges, run = consul) => run("apply", "-prune", directoryWith("safe", changed));

    await assertFails(consul("apply", "-prune", temporaryFolder()), /has no file apply\.hcl/);
    await assertFails(prune({}), /defines none of the 3 resources that "safe" owns/);
    await assertFails(prune({ "kv/elsewhere": "1" }), /defines none of the 3/);
    await assertFails(prune({ "kv/safe/a/1": "1", "polices/a.hcl": "" }), /polices: unknown name\. Did you mean "policies"\?/);

    const pruneWith = async (rules: string) => prune({ "kv/safe/a/1": "new" }, as(await tokenWith(agent.fetch, hcl(rules))));
    const base = "key_prefix:safe/:write key_prefix:consul-apply/safe/:write";
    await assertFails(pruneWith(base), /-prune must see what other directories own/);
    const seesOwners = `${base} key_prefix:consul-apply/:read`;
    await assertFails(pruneWith(`${seesOwners} key_prefix:safe/c/:deny`), /lacks the permission key:read on "safe\/c\/1"/);
    await assertFails(pruneWith(`${seesOwners} key_prefix:safe/c/:read`), /lacks the permission key:write on "safe\/c\/1"/);
    assert.deepEqual(await keysBelow("safe/"), ["safe/a/1:1", "safe/b/1:2", "safe/c/1:3"]);
    assert.equal(await summaryOf(pruneWith(seesOwners)), "Applied: 0 created, 1 updated, 2 deleted.");
  });

  it("apply finds what the cluster would refuse before its first write", async () => {
    const session = await agent.fetch("/v1/session/create", { method: "PUT", headers: { "X-Consul-Token": managementSecret } });
    const { ID } = (await session.json()) as { ID: string };
    await summaryOf(consul("kv", "put", "-acquire", `-session=${ID}`, "locked", "held"));

    const refused: readonly (readonly [FileChanges, RegExp])[] = [
      [{ "kv/locked": "other" }, /Cannot update the key locked while a session holds its lock/],
      [{ "kv/huge": "x".repeat(600_000) }, /refuses the key huge/],
      [{ "kv.json": [{ key: "a/../b" }] }, /refuses the key a\/\.\.\/b/],
      [{ "roles/r.json": { Policies: [{ Name: "absent" }] } }, /r\.json: neither .* has the policy absent/],
      [{ "binding-rules/b.json": { AuthMethod: "a", BindType: "role", BindName: "Absent" } }, /b\.json: .* the role absent/],
      [{ "binding-rules/b.json": { AuthMethod: "a", BindType: "policy", BindName: "absent" } }, /b\.json: .* the policy absent/],
      [{ "config-entries/s.json": { Kind: "service-splitter", Name: "tcp", Splits: [{ Weight: 100 }] } }, /s\.json: .*protocol/],
      [{ "queries/q.json": { Token: "<hidden>", Service: { Service: "web" } } }, /q\.json: Token is "<hidden>"/],
    ];
    for (const [files, message] of refused)
      await assertFails(consul("apply", directoryWith("early", { "policies/early.hcl": "", ...files })), message);
    assert.doesNotMatch((await consul("acl", "policy", "list")).stdout, /early/);
    assert.deepEqual(await keysBelow("consul-apply/early/"), []);
  });

  it("a run that is cut off at any write completes when it is repeated, and still knows what it owns", async () => {
    const manyKeys = Object.fromEntries(Array.from({ length: 70 }, (_, at) => [`kv/cut/${at}`, "1"]));
    const small = directoryWith("cut", { "kv/cut/0": "1" });
    const large = directoryWith("cut", { ...manyKeys, "policies/cut.hcl": "" });
    await summaryOf(consul("apply", small));

    for (const [directory, keyCount, writeCount] of [[large, 70, 5] as const, [small, 1, 4] as const]) {
      // Each attempt gets one write further.
      let attempts = 0;
      for (let code = 1; code !== 0; attempts++) {
        let writes = 0;
        const beforeRequest = ({ method }: { method: string }) => {
          if ((method === "PUT" || method === "DELETE") && ++writes > 1) throw new Error("connection lost");
        };
        ({ code } = await as(managementSecret, { beforeRequest })("apply", "-prune", directory));
        assert.ok(attempts < 5);
      }
      assert.equal(attempts, writeCount);
      assert.equal((await keysBelow("cut/")).length, keyCount);
    }
    assert.deepEqual(await keysBelow("consul-apply/cut/"), ['consul-apply/cut/0:{"key cut/0":""}']);
  });

  it("a run that is cut off has printed only the changes that it has made", async () => {
    const beforeRequest = ({ method, url }: { method: string; url: string }) => {
      if (method === "PUT" && url.endsWith("/v1/acl/role")) throw new Error("connection lost");
    };
    const directory = directoryWith("log", { "policies/log.hcl": "", "roles/log.json": {}, "kv/log": "" });
    const { code, stdout } = await as(managementSecret, { beforeRequest })("apply", directory);
    assert.deepEqual([code, stdout], [1, "+ policy log\n"]);

    await summaryOf(consul("acl", "policy", "update", `-id=${await policyId("log")}`, "-name=log-by-hand"));
    assert.equal(await summaryOf(consul("apply", directory)), "Applied: 2 created, 1 updated, 0 deleted.");
  });

  it("apply does not overwrite a key that changes between its read and its write", async () => {
    const directory = directoryWith("race", { "kv/race/a": "1", "kv/race/b": "1" });
    const beforeRequest = async ({ url }: { url: string }) => {
      if (url.endsWith("/v1/txn")) await consul("kv", "put", "race/b", "theirs");
    };
    await assertFails(
      as(managementSecret, { beforeRequest })("apply", directory),
      /key race\/b: another client has just changed it/,
    );
    assert.deepEqual(await keysBelow("race/"), ["race/a:1", "race/b:theirs"]);
  });

  it("apply refuses each change that would lock out its own token, and accepts harmless ones", async () => {
    const rules = `acl = "write"\n${hcl("key_prefix:consul-apply/:write")}`;
    const rule = { AuthMethod: "ci", BindType: "role", BindName: "ci" };
    const files = {
      "policies/ci.hcl": rules,
      "policies/ci-more.hcl": "",
      "roles/ci.json": { Policies: [{ Name: "ci" }, { Name: "ci-more" }] },
      "auth-methods/ci.json": { Type: "jwt", Config: jwtConfig },
      "binding-rules/ci.json": rule,
    };
    await summaryOf(consul("apply", directoryWith("ci", files)));
    const { SecretID } = await aclApi(agent.fetch)("POST login", { AuthMethod: "ci", BearerToken: jwt() }, "");
    const applyAsCi = (changes: FileChanges) => {
      const directory = directoryWith("ci", files);
      editFiles(directory, changes);
      return as(SecretID)("apply", "-prune", directory);
    };

    const lockouts: readonly (readonly [FileChanges, RegExp])[] = [
      [{ "policies/ci.hcl": rules.replace("write", "read") }, /update the policy ci, because this token would lose acl:write/],
      [{ "policies/ci-more.hcl": hcl("key_prefix:consul-apply/ci/:deny") }, /policy ci-more, .* lose key:write/],
      [{ "policies/ci.meta.json": { Datacenters: ["dc2"] } }, /policy ci, .* lose acl:write in dc1/],
      [{ "policies/ci.hcl": "", "policies/ci-more.hcl": "", "roles/ci.json": {} }, /Refusing to update the policy ci/],
      [{ "roles/ci.json": { Policies: [{ Name: "ci-more" }] } }, /update the role ci, .* lose acl:write/],
      [{ "roles/ci.json": null }, /it needs the role ci, which -prune would delete/],
      [{ "binding-rules/ci.json": { ...rule, Selector: "value.branch == other" } }, /update the binding-rule .* next login/],
      [{ "binding-rules/ci.json": null }, /delete the binding-rule/],
      [{ "auth-methods/ci.json": { Type: "jwt", Config: { ...jwtConfig, BoundIssuer: "x" } } }, /update the auth-method ci/],
    ];
    for (const [changes, message] of lockouts) await assertFails(applyAsCi(changes), message);

    const renamed = {
      "policies/ci.hcl": null,
      "policies/ci-new.hcl": rules,
      "roles/ci.json": { Policies: [{ Name: "ci-new" }] },
      "binding-rules/ci.json": { ...rule, Description: "For builds" },
    };
    assert.equal(await summaryOf(applyAsCi(renamed)), "Applied: 1 created, 2 updated, 1 deleted.");
  });

  it("a binding rule whose selector was changed by hand is reverted, and a foreign rule keeps its auth method", async () => {
    const call = aclApi(agent.fetch);
    const rule = { AuthMethod: "hand", BindType: "service", BindName: "web", Selector: "value.branch == main" };
    const method = { Type: "jwt", Config: jwtConfig };
    const directory = directoryWith("hand", { "kv/hand": "", "auth-methods/hand.json": method, "binding-rules/a.json": rule });
    await summaryOf(consul("apply", directory));
    const listed = await call<{ ID: string }[]>("GET binding-rules?authmethod=hand");

    await call(`PUT binding-rule/${listed[0]?.ID}`, { ...rule, Selector: "" });
    assert.equal(await summaryOf(consul("apply", directory)), "Applied: 0 created, 1 updated, 0 deleted.");

    await call("PUT binding-rule", { ...rule, BindName: "foreign" });
    editFiles(directory, { "auth-methods": null, "binding-rules": null });
    await assertFails(consul("apply", "-prune", directory), /would also delete binding rules that are not pruned/);
  });

  it("apply renames a policy back, unless another one has taken its name, and prunes it under any name", async () => {
    const call = aclApi(agent.fetch);
    await call("PUT policy", { Name: "taken" });
    const ID = await policyId("taken");
    const directory = directoryWith("taken", { "kv/taken": "", "policies/taken.hcl": "" });
    assert.equal(await summaryOf(consul("apply", directory)), "Applied: 1 created, 0 updated, 0 deleted.");

    await call(`PUT policy/${ID}`, { Name: "taken-old" });
    const other = await call("PUT policy", { Name: "taken" });
    await assertFails(consul("apply", directory), /policy taken was renamed to taken-old/);

    editFiles(directory, { policies: null });
    assert.equal(await summaryOf(consul("apply", "-prune", directory)), "Applied: 0 created, 0 updated, 1 deleted.");
    await assert.rejects(call(`GET policy/${ID}`));
    assert.equal(await policyId("taken"), other.ID);
  });

  it("apply refuses to revert a renamed policy if its own token would be locked out", async () => {
    const call = aclApi(agent.fetch);
    const directory = directoryWith("self", { "policies/self.hcl": "" });
    await summaryOf(consul("apply", directory));
    const ID = await policyId("self");
    await call(`PUT policy/${ID}`, { Name: "self-by-hand", Rules: `acl = "write"\n${hcl("key_prefix:consul-apply/:write")}` });

    const { SecretID } = await call("PUT token", { Policies: [{ ID }] });
    await assertFails(as(SecretID)("apply", directory), /update the policy self, because this token would lose/);
  });

  it("-prune refuses to delete a policy or role that a token or a foreign role links to", async () => {
    const call = aclApi(agent.fetch);
    const directory = directoryWith("used", { "kv/used": "", "policies/used.hcl": "", "roles/used.json": {} });
    await summaryOf(consul("apply", directory));
    const { AccessorID } = await call("PUT token", { Policies: [{ Name: "used" }], Roles: [{ Name: "used" }] });
    await call("PUT role", { Name: "foreign", Policies: [{ Name: "used" }] });

    editFiles(directory, { "policies/used.hcl": null, "policies/used-new.hcl": "", roles: null });
    const links = new RegExp(`policy used, .* role foreign, token ${AccessorID}.*\\n.*role used, .* token ${AccessorID}`);
    await assertFails(consul("apply", "-prune", "-dry-run", directory), links);
    await assertFails(consul("apply", "-prune", directory), links);
    await assert.rejects(policyId("used-new"));

    await summaryOf(consul("acl", "policy", "update", `-id=${await policyId("used")}`, "-name=used-new"));
    await call(`PUT token/${AccessorID}`, { Policies: [{ Name: "used-new" }] });
    assert.equal(await summaryOf(consul("apply", "-prune", directory)), "Applied: 0 created, 0 updated, 1 deleted.");
  });

  it("the token of a login keeps a role from being pruned only while a binding rule can bind that role", async () => {
    const directory = directoryWith("team", {
      "auth-methods/team.json": { Type: "jwt", Config: jwtConfig },
      "roles/team-main.json": {},
      // biome-ignore lint/suspicious/noTemplateCurlyInString: it is a variable of a binding rule
      "binding-rules/a.json": { AuthMethod: "team", BindType: "role", BindName: "team-${value.branch}" },
    });
    await summaryOf(consul("apply", directory));
    const { AccessorID } = await aclApi(agent.fetch)("POST login", { AuthMethod: "team", BearerToken: jwt() }, "");

    editFiles(directory, { roles: null });
    await assertFails(consul("apply", "-prune", directory), new RegExp(`role team-main, .* token ${AccessorID}`));
    editFiles(directory, { "binding-rules": null });
    assert.equal(await summaryOf(consul("apply", "-prune", directory)), "Applied: 0 created, 0 updated, 2 deleted.");
  });

  it("no secret gets into a dump or a diff, and applying the dump keeps the secrets", async () => {
    await using own = await createAgent({ config: aclConfig });
    const run = consulAt(String(own.url), managementSecret);
    const headers = { "X-Consul-Token": managementSecret };
    const query = { Name: "q", Token: managementSecret, Service: { Service: "web" } };
    await own.fetch("/v1/query", { method: "POST", headers, body: JSON.stringify(query) });
    const CACert = readFileSync(join(root, "tests/cases/tls/client.pem"), "utf8");
    const method = (ServiceAccountJWT: string) => ({
      Type: "kubernetes",
      Config: { Host: "https://127.0.0.1:1", CACert, ServiceAccountJWT },
    });
    const first = jwt();
    await summaryOf(run("apply", directoryWith("k8s", { "auth-methods/k8s.json": method(first) })));

    const dump = temporaryFolder();
    await summaryOf(run("dump", dump));
    const read = (path: string) => JSON.parse(readFileSync(join(dump, path), "utf8"));
    assert.deepEqual(
      [read("queries/q.json").Token, read("auth-methods/k8s.json").Config.ServiceAccountJWT],
      ["<hidden>", "<hidden>"],
    );

    editFiles(dump, {
      "queries/q.json": { ...read("queries/q.json"), DNS: { TTL: "5s" } },
      "auth-methods/k8s.json": { ...read("auth-methods/k8s.json"), Description: "new" },
    });
    assert.equal(await summaryOf(run("apply", dump)), "Applied: 0 created, 2 updated, 0 deleted.");
    assert.ok((await (await own.fetch("/v1/query", { headers })).text()).includes(managementSecret));
    assert.ok((await run("acl", "auth-method", "read", "-name=k8s")).stdout.includes(first));

    const second = jwt();
    editFiles(dump, { "auth-methods/k8s.json": method(second), "queries/q.json": { Service: { Service: "web" } } });
    const { stdout } = await run("apply", "-dry-run", dump);
    assert.match(stdout, /The secret serviceaccountjwt differs/);
    for (const secret of [first, second, managementSecret]) assert.ok(!stdout.includes(secret), stdout);
  });

  it("dump puts keys that cannot be files into kv.json, and leaves out locks and ownership records", async () => {
    await using own = await createAgent();
    const run = consulAt(String(own.url), "");
    const odd = ["a", "a/", "a/B", "a/nul.txt", "a/x~", "a/dot.", "a/.git/config", "a/b?", "a\\b", `a/${"n".repeat(300)}`];
    await summaryOf(
      run("kv", "import", JSON.stringify([...odd, "a/b", "a/é", "a/.lock", "consul-apply/x/0"].map((key) => ({ key })))),
    );

    const dump = temporaryFolder();
    assert.equal(await summaryOf(run("dump", dump)), `Wrote 12 resources to ${dump}`);
    assert.deepEqual(readdirSync(join(dump, "kv/a")).sort(), ["b", "é"]);
    const listed = JSON.parse(readFileSync(join(dump, "kv.json"), "utf8")).map(({ key }: { key: string }) => key);
    assert.deepEqual(listed.sort(), odd.sort());
    await assertFails(run("dump", dump), /is not empty/);
  });

  it("dump names the keys that it leaves out because they begin with a slash", async () => {
    await using own = await createAgent();
    await own.fetch("/v1/txn", { method: "PUT", body: JSON.stringify([{ KV: { Verb: "set", Key: "/a" } }]) });
    const { code, stderr } = await consulAt(String(own.url), "")("dump", temporaryFolder());
    assert.deepEqual([code, stderr], [0, 'Warning: the dump leaves out the key /a, because it begins with "/"\n']);
  });

  it("dump warns if ACLs hide something, and fails if they hide everything", async () => {
    await consul("kv", "put", "partial/a", "1");
    const { code, stderr } = await as(await tokenWith(agent.fetch, hcl("key_prefix:partial/:read")))("dump", temporaryFolder());
    assert.match(stderr, /^Warning: the dump is incomplete, .* policies, .* kv$/m);
    assert.equal(code, 0);
    await assertFails(as("")("dump", temporaryFolder()), /Nothing was written/);
  });
});

describe("consul apply -validate", () => {
  const validate = (directory: string) => consulAt("unused", "")("apply", "-validate", directory);

  it("apply -validate names the file and the line of each mistake, without a cluster", async () => {
    const entry = { Kind: "service-intentions", Name: "db", Sources: [{ Name: "a", Action: "allow" }] };
    const mistakes: readonly (readonly [FileChanges, RegExp])[] = [
      [
        { "policies/a.hcl": '\nkeys_prefix "a" { policy = "read" }' },
        /a\.hcl: At 2:1: unknown word "keys_prefix"\. Did you mean "key_prefix"/,
      ],
      [{ "policies/a.hcl": 'key "a" {\n  polcy = "read"\n}' }, /a\.hcl: At 2:3: unknown word "polcy"\. Did you mean "policy"/],
      [{ "policies/a.hcl": 'key "a" { policy = "raed" }' }, /a\.hcl: .*At 1:5: .* not "raed"/],
      [{ "policies/a.hcl": Buffer.from("\ufeffacl = 1", "utf16le") }, /a\.hcl: the file is not encoded as UTF-8/],
      [{ "policies/a.hcl": "", "policies/A.json": "{}" }, /also defines the policy a/],
      [{ "policies/global-management.hcl": "" }, /built-in policy/],
      [{ "roles/a.json": '{\n"Polices": []}' }, /a\.json: .*"Polices" \(at 2:1\)/s],
      [{ "roles/a.yaml": "" }, /must end in \.hcl or \.json/],
      [{ "binding-rules/a.json": { AuthMethod: "a", BindType: "role", BindName: "a", Selector: "a =" } }, /Selector is invalid/],
      [{ "intentions/a.json": { SourceName: "a", DestinationName: "b", Action: "alow" } }, /a\.json: .*allow, deny/],
      [
        { "intentions/a.json": { SourceName: "b", DestinationName: "db" }, "config-entries/a.json": entry },
        /only one of the two/,
      ],
      [{ "queries/a.json": { Token: "secret", Service: { Service: "a" } } }, /a token does not belong in a file/],
      [{ "queries/a.json": {} }, /Must provide a Service name/],
      [{ "kv/consul-apply/other/0": "[]" }, /reserved/],
    ];
    for (const [files, message] of mistakes) await assertFails(validate(directoryWith("a", files)), message);
  });

  it("apply skips .git, READMEs and editors' files, and reads a definition with a byte order mark", async () => {
    const litter = ["README.md", ".git/config", "kv/a~", "kv/.a.swp", "kv/#a#", "kv/a.orig", "kv/Thumbs.db", "roles/README.md"];
    const files = { ...Object.fromEntries(litter.map((path) => [path, "?"])), "kv/a": "1", "roles/a.json": "\ufeff{}\r\n" };
    assert.equal(await summaryOf(validate(directoryWith("a", files))), "The files are valid, and define 2 resources.");
  });

  it("apply does not follow a symbolic link", { skip: process.platform === "win32" }, async () => {
    const directory = directoryWith("a", { "kv/a": "1" });
    symlinkSync(join(directory, "apply.hcl"), join(directory, "kv/link"));
    await assertFails(validate(directory), /kv\/link: symbolic links and special files are not read/);
  });
});

function jwt(): string {
  const now = Math.floor(Date.now() / 1000);
  // Deno signs deterministically, so only the ID makes two tokens differ.
  const parts = [{ alg: "ES256" }, { jti: crypto.randomUUID(), iat: now, exp: now + 3600, branch: "main" }];
  const signed = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  const signature = sign("sha256", Buffer.from(signed), { key: signingKeys.privateKey, dsaEncoding: "ieee-p1363" });
  return `${signed}.${signature.toString("base64url")}`;
}
