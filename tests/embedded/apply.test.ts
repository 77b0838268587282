/**
 * How `consul apply` and `consul dump` treat files, on each runtime. tests/deployments/suites/apply
 * has what they do to a cluster.
 */
import { Buffer } from "node:buffer";
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, symlinkSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { toJsonSchema } from "@valibot/to-json-schema";
import * as v from "valibot";
import { z } from "zod";
import { aclConfig, hcl, managementSecret, tokenWith } from "../support/acl.ts";
import { aclApi, trustedLogin } from "../support/acl-api.ts";
import {
  assertFails,
  type Consul,
  consulAt,
  directoryWith,
  editFiles,
  type FileChanges,
  jwt,
  summaryOf,
} from "../support/apply.ts";
import { type AgentHandle, createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { temporaryFolder } from "../support/program.ts";
import { root } from "../support/system.ts";

const validate = (directory: string) => consulAt("unused", "")("apply", "-validate", directory);

function directoryWithSettings(name: string, settings: string, files: FileChanges): string {
  return directoryWith(name, { "apply.hcl": `name = "${name}"\n${settings}\n`, ...files });
}

describe("values and secrets in consul apply and consul dump", () => {
  let agent: AgentHandle;
  let consul: Consul;
  const as = (token: string): Consul => consulAt(String(agent.url), token);
  const bytesOf = async (key: string) =>
    Buffer.from(await (await agent.fetch(`/v1/kv/${key}?raw&token=${managementSecret}`)).arrayBuffer());

  before(async () => {
    agent = await createAgent({ config: aclConfig });
    consul = as(managementSecret);
  });
  after(() => agent.stop());

  it('values = "text" stores a text without what editors add, and a binary file exactly', async () => {
    const cases: readonly (readonly [file: string | Buffer, value?: string])[] = [
      ["s\n", "s"],
      ["s\r\n", "s"],
      ["\ufeffa\r\nb\r\n", "a\nb"],
      ["pem\n\n", "pem\n"],
      [" padded\t", " padded\t"],
      ["\n", ""],
      ["\n\x03a\r\n"],
      [Buffer.from([0xff, 0xfe, 13, 10])],
    ];
    const files = Object.fromEntries(cases.map(([file], at) => [`kv/text/${at}`, file]));
    await summaryOf(consul("apply", directoryWithSettings("text", 'values = "text"', files)));
    for (const [at, [file, value]] of cases.entries()) assert.deepEqual(await bytesOf(`text/${at}`), Buffer.from(value ?? file));
  });

  it("a directory that has not chosen must do so at its first line break, and one that has stored some need not", async () => {
    const apply = (value: string) => consul("apply", directoryWith("unchosen", { "kv/unchosen": value }));
    await assertFails(apply("a\n"), /kv\/unchosen: the file ends with a line break\. .* values = "text"/);
    await summaryOf(apply("a"));
    await assertFails(apply("a\n"), /ends with a line break/);

    await summaryOf(consul("apply", directoryWithSettings("unchosen", 'values = "exact"', { "kv/unchosen": "a\n" })));
    await summaryOf(apply("b\n"));
    await assertFails(apply("b\r\n"), /has Windows line breaks/);
    assert.equal(String(await bytesOf("unchosen")), "b\n");
  });

  it("a dump gives each value back exactly, also after Git has changed its line breaks", async () => {
    const values = ["a", "", "\n", "a\n", "a\nb", "a\r\nb", "a\r", "\ufeffa", "\0\n", Buffer.from("\ufeffa", "utf16le")];
    const entries = values.map((value, at) => ({ key: `round/${at}`, value: Buffer.from(value).toString("base64") }));
    await summaryOf(consul("kv", "import", JSON.stringify(entries)));

    const dump = temporaryFolder();
    await summaryOf(consul("dump", "-prefix=round", dump));
    assert.equal(readFileSync(join(dump, "kv/round/4"), "utf8"), "a\nb\n");
    editFiles(dump, { "kv/round/4": "a\r\nb\r\n" });
    assert.equal(await summaryOf(consul("apply", "-dry-run", dump)), "No changes.");
    assert.match((await validate(dump)).stdout, /define 10 resources/);
  });

  it("no diff shows the value of a secret key, also when its file and its setting are removed together", async () => {
    const withPassword = (password: string) =>
      directoryWithSettings("hide", 'secret_keys = ["hide/db/"]', { "kv/hide/db/password": password, "kv/hide/open": "shown" });
    const plan = async (directory: string) => {
      const outcomes = [
        await consul("apply", "-dry-run", "-prune", directory),
        await consul("apply", "-dry-run", "-prune", "-format=json", directory),
      ];
      for (const { stdout } of outcomes) assert.match(stdout, /The value is secret/);
      assert.doesNotMatch(JSON.stringify(outcomes), /hunter/);
      return outcomes[0]?.stdout ?? "";
    };

    assert.match(await plan(withPassword("hunter1")), /\+shown/);
    await summaryOf(consul("apply", withPassword("hunter1")));
    await plan(withPassword("hunter2"));

    const without = directoryWith("hide", { "kv/hide/open": "shown" });
    await summaryOf(consul("apply", without));
    await plan(without);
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
    editFiles(dump, { "apply.hcl": 'name = "k8s"' });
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

  it("dump writes only the keys that -prefix names, and lists the other prefixes", async () => {
    await using own = await createAgent();
    const run = consulAt(String(own.url), "");
    const names = ["shop/flags/a", "shop/flags-secret", "shop/db/password", "vault/core/keyring", "single"];
    await summaryOf(run("kv", "import", JSON.stringify(names.map((key) => ({ key })))));

    const bare = temporaryFolder();
    assert.match((await run("dump", bare)).stdout, /-prefix:\n {2}shop\/\n {2}single\n {2}vault\/\n$/);
    assert.ok(!existsSync(join(bare, "kv")));

    const dump = temporaryFolder();
    const { stdout, stderr } = await run("dump", "-prefix=shop/flags", "-prefix=single", "-prefix=shpo/", dump);
    assert.match(stdout, /^Wrote 2 resources .*\n.*\n {2}shop\/db\/\n {2}shop\/flags-secret\n {2}vault\/\n$/);
    assert.match(stderr, /leaves out shpo, because it has found no key there/);
    await assertFails(run("dump", "-prefix=", temporaryFolder()), /-prefix must name a folder or a key/);
  });

  it("dump puts keys that cannot be files into kv.json, and leaves out locks and ownership records", async () => {
    await using own = await createAgent();
    const run = consulAt(String(own.url), "");
    const odd = ["a", "a/", "a/B", "a/nul.txt", "a/x~", "a/dot.", "a/.git/config", "a/b?", "a\\b", `a/${"n".repeat(300)}`];
    await summaryOf(
      run("kv", "import", JSON.stringify([...odd, "a/b", "a/é", "a/.lock", "consul-apply/x/0"].map((key) => ({ key })))),
    );

    const dump = temporaryFolder();
    assert.equal(await summaryOf(run("dump", "-prefix=a", "-prefix=a\\b", dump)), `Wrote 12 resources to ${dump}`);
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
    const { code, stderr } = await as(await tokenWith(agent.fetch, hcl("key_prefix:partial/:read")))(
      "dump",
      "-prefix=partial/",
      temporaryFolder(),
    );
    assert.match(stderr, /^Warning: the dump is incomplete, .* policies, /m);
    assert.equal(code, 0);
    await assertFails(as("")("dump", temporaryFolder()), /Nothing was written/);
  });
});

describe("consul apply -prune", () => {
  it("consul apply -prune refuses to delete a role that a binding rule outside the directory names", async () => {
    await using agent = await createAgent({ config: aclConfig });
    const consul = consulAt(String(agent.url), managementSecret);
    const directory = directoryWith("bound", { "kv/bound": "", "roles/bound.json": {} });
    await summaryOf(consul("apply", directory));
    await trustedLogin(aclApi(agent.fetch), "ci", { BindType: "role", BindName: "bound" });

    editFiles(directory, { roles: null });
    await assertFails(consul("apply", "-prune", directory), /role bound, because it is used by: binding-rule ci: role bound/);
  });
});

describe("consul apply -validate", () => {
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
      [{ "kv.json": [{ key: "pool/.lock" }] }, /belongs to a lock/],
      [{ "kv/a": "version https://git-lfs.github.com/spec/v1\noid sha256:0\nsize 1\n" }, /kv\/a: .* git lfs pull/],
      [{ "apply.hcl": 'name = "a"\nvalues = "trim"' }, /apply\.hcl: values must be "text" or "exact"/],
      [{ "apply.hcl": 'name = "a"\nvalues = "text"', "kv/a": Buffer.from("\ufeffa\r\n", "utf16le") }, /kv\/a: .* UTF-16/],
      [{ "apply.hcl": 'name = "a"\nsecret_keys = ["kv/a"]', "kv/a": "1" }, /secret_keys has "kv\/a", but no key/],
      [{ "apply.hcl": 'name = "a"\nschemas { a = "../a.json" }' }, /must be a path inside the directory/],
    ];
    for (const [files, message] of mistakes) await assertFails(validate(directoryWith("a", files)), message);
  });

  it("apply says which files it skips, and reads a definition with a byte order mark", async () => {
    const litter = ["README.md", "kv/#a#", "kv/.a.swp", "kv/.env", "kv/Thumbs.db", "kv/a.orig", "kv/a~", "roles/README.md"];
    const files = Object.fromEntries([...litter, ".git/config"].map((path) => [path, "?"]));
    const { stdout } = await validate(directoryWith("a", { ...files, "kv/a": "1", "roles/a.json": "\ufeff{}\r\n" }));
    assert.equal(stdout, `${litter.map((path) => `Skipped ${path}\n`).join("")}The files are valid, and define 2 resources.\n`);
  });

  it("the root of a repository is a valid directory once apply.hcl ignores its other parts", async () => {
    const files = { "docs/a.md": "", "renovate.json": "{}", "kv/a": "1", "kv/README.md": "" };
    await assertFails(validate(directoryWith("a", files)), /docs: unknown name\. .* ignore = \["docs"\]/);

    const directory = directoryWithSettings("a", 'ignore = ["docs/", "renovate.json", "kv/README.md"]', files);
    assert.equal((await validate(directory)).stdout, "The files are valid, and define 1 resource.\n");
  });

  it("apply names a file that no cluster accepts without reading it, and does not read a large skipped file", async () => {
    const directory = directoryWith("a", { "kv/database.sql": "", "video.mp4": "" });
    // Reading a file of this size would throw.
    for (const path of ["kv/database.sql", "video.mp4"]) truncateSync(join(directory, path), 2 ** 31 + 1);
    await assertFails(validate(directory), /^Error.*\n.*kv\/database\.sql: the file is larger than 63 MiB.*\n$/);
  });

  it("apply refuses a checkout that lacks a submodule, or a part of its files", async () => {
    const repository = temporaryFolder();
    const directory = join(repository, "config");
    const git = (...args: readonly string[]) => execFileSync("git", ["-C", repository, ...args], { stdio: "pipe" });
    editFiles(directory, { "apply.hcl": 'name = "a"', "kv/a": "1", "kv/b": "2" });
    git("init");
    git("add", ".");
    git("update-index", "--add", "--cacheinfo", `160000,${"1".repeat(40)},config/policies`);
    await assertFails(validate(directory), /config\/policies: this submodule is not checked out/);

    editFiles(directory, { "policies/a.hcl": "", "kv/b": null });
    await summaryOf(validate(directory));
    git("update-index", "--skip-worktree", "config/kv/b");
    await assertFails(validate(directory), /kv\/b: the sparse checkout lacks this file/);
  });

  it("apply does not follow a symbolic link", { skip: process.platform === "win32" }, async () => {
    const directory = directoryWith("a", { "kv/a": "1" });
    symlinkSync(join(directory, "apply.hcl"), join(directory, "kv/link"));
    await assertFails(validate(directory), /kv\/link: symbolic links and special files are not read/);
  });
});

describe("schemas in consul apply", () => {
  const flags = z.object({
    on: z.boolean().default(false),
    limit: z.int().positive(),
    version: z.string().default("1"),
    price: z.number().multipleOf(0.01).optional(),
    db: z
      .object({ url: z.url(), hosts: z.array(z.string()) })
      .partial()
      .optional(),
  });
  const valid = {
    "kv/shop/on": "true\n",
    "kv/shop/limit": "5\r\n",
    "kv/shop/version": "1.10",
    "kv/shop/price": "0.07",
    "kv/shop/unnamed": "{",
  };
  const check = (files: FileChanges, settings = 'schemas { "shop/" = "flags.json" }') =>
    validate(
      directoryWithSettings("shop", settings, { "flags.json": z.toJSONSchema(flags, { io: "input" }), ...valid, ...files }),
    );

  it("apply accepts the values that liveConfig accepts, with a schema of each draft", async () => {
    for (const target of ["draft-2020-12", "draft-07"] as const)
      await summaryOf(check({ "flags.json": z.toJSONSchema(flags, { io: "input", target }) }));
  });

  it("apply accepts a format in every form that the schema's library accepts", async () => {
    const valibot = (schema: v.GenericSchema) => [schema, toJsonSchema(schema)] as const;
    const zod = (schema: z.ZodType) => [schema, z.toJSONSchema(schema, { io: "input" })] as const;
    for (const [[schema, json], good, bad] of [
      [zod(z.url()), "https://bücher.example/{id}", "bücher.example"],
      [zod(z.iso.duration()), "PT1.5S", "1.5s"],
      [zod(z.number()), "1e99", "1e999"],
      [valibot(v.pipe(v.string(), v.isoTime())), "10:00", "25:00"],
      [valibot(v.pipe(v.string(), v.isoDateTime())), "2027-01-31T10:00", "2027-31-01T10:00"],
    ] as const) {
      for (const value of [good, bad]) {
        const { issues } = await schema["~standard"].validate(json.type === "number" ? Number(value) : value);
        const { code } = await check({ "flags.json": json, "kv/a": value }, 'schemas { a = "flags.json" }');
        assert.deepEqual([issues === undefined, code === 0], [value === good, value === good], value);
      }
    }
  });

  it("apply names the file of each value that its schema refuses", async () => {
    await assertFails(
      check({ "kv/shop/limit": "5O", "kv/shop/on": "yes" }),
      /kv\/shop\/on: .* must be boolean\n.*kv\/shop\/limit: .* must be integer/,
    );
    await assertFails(check({ "kv/shop/limit": null }), /must have required property 'limit'/);
    await assertFails(check({ "kv/shop/db/url": "no url" }), /kv\/shop\/db\/url: .* must match format "uri"/);
    await assertFails(check({ "kv/shop/db": '{"hosts": [1]}' }), /kv\/shop\/db: shop\/db\/hosts\/0: must be string/);
    await assertFails(check({ "kv/shop/db": '{"hosts": [],}' }), /kv\/shop\/db: shop\/db: invalid JSON/);
    await assertFails(check({ "kv/shop/db": '{\n"hosts": NaN\n}' }), /invalid JSON: [^\n]*\n$/);
    await assertFails(
      check({ "kv/shop/unnamed": "1", "flags.json": z.toJSONSchema(flags.strict(), { io: "input" }) }),
      /shop\/unnamed: the schema has no such field/,
    );
    await assertFails(
      check({ "flags.json": { maximum: 3 } }, 'schemas { "shop/limit" = "flags.json" }'),
      /shop\/limit: must be <= 3/,
    );
  });

  it("apply refuses a schema that is missing, invalid, remote, or about no key", async () => {
    await assertFails(check({ "flags.json": null }), /flags\.json: .* no such file/);
    await assertFails(check({ "flags.json": { type: "objekt" } }), /flags\.json: schema is invalid/);
    await assertFails(check({ "flags.json": { $ref: "other.json" } }), /flags\.json: can't resolve reference/);
    await assertFails(check({}, 'schemas { "shop" = "flags.json" }'), /names "shop", but no file defines that key/);
  });

  it("an error of a schema quotes no part of a secret value", async () => {
    const { code, stderr } = await check(
      { "kv/shop/db": '{"url": hunter2}' },
      'schemas { "shop/" = "flags.json" }\nsecret_keys = ["shop/db"]',
    );
    assert.deepEqual([code, /hunter/.test(stderr), /shop\/db does not match its schema/.test(stderr)], [1, false, true]);
  });
});
