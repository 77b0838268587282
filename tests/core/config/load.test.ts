import { messageOf } from "../../../core/base/errors/errors.ts";
import type { AgentConfig } from "../../../core/config/config.ts";
import { type ConfigSources, emptySources, loadConfig, loadDefinitionsFromFile } from "../../../core/config/load.ts";
import { configKeys } from "../../../core/config/schema/keys.ts";
import { unsupportedKeyGroups } from "../../../core/config/schema/unsupported.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { readCases } from "./cases.ts";
import { configHost } from "./host.ts";

const dev: ConfigSources = { ...emptySources, devMode: true };

async function rejectReason(sources: ConfigSources, files: Readonly<Record<string, string>> = {}): Promise<string> {
  return loadConfig(sources, configHost(files)).then(
    () => "accepted",
    (error: unknown) => messageOf(error).trim(),
  );
}

const hcl = (...fragments: readonly string[]): ConfigSources => ({ ...dev, fragments });

describe("config_entries.bootstrap", () => {
  const withEntry = (entry: string) => hcl(`config_entries { bootstrap = [{ ${entry} }] }`);

  it("config_entries.bootstrap skips exported-services with a warning and keeps a mesh entry", async () => {
    const exported = await loadConfig(withEntry('kind = "exported-services", name = "default"'), configHost());
    assert.deepEqual(exported.bootstrapEntries, []);
    assert.match(exported.warnings.join(), /\[0\] is left out: the kind "exported-services"/);
    const mesh = await loadConfig(withEntry('kind = "mesh", transparent_proxy { mesh_destinations_only = true }'), configHost());
    assert.deepEqual(mesh.bootstrapEntries, [{ Kind: "mesh", Name: "mesh", TransparentProxy: { MeshDestinationsOnly: true } }]);
  });

  it("config_entries.bootstrap rejects a misspelled kind or field", async () => {
    assert.match(await rejectReason(withEntry('kind = "mash"')), /invalid config entry kind/);
    assert.match(await rejectReason(withEntry('kind = "service-defaults", name = "a", protocl = "http"')), /invalid config key/);
  });
});

describe("defaults", () => {
  it("loadConfig returns the expected defaults in dev mode", async () => {
    const config = await loadConfig(dev, configHost());
    const { services, checks, warnings, sections, ...rest } = config;
    assert.deepEqual({ services, checks, warnings, sections }, { services: [], checks: [], warnings: [], sections: {} });
    assert.deepEqual(rest, devConfig);
  });

  it("loadConfig returns the expected defaults for a server outside dev mode", async () => {
    const host = configHost();
    const config = await loadConfig({ ...emptySources, fragments: ['data_dir="/var/x" server=true bootstrap=true'] }, host);
    const different = Object.fromEntries(
      Object.entries(config).filter(
        ([key, value]) => JSON.stringify(value) !== JSON.stringify(devConfig[key as keyof typeof devConfig]),
      ),
    );
    assert.deepEqual(different, {
      devMode: false,
      bootstrap: true,
      dataDir: "/var/x",
      retention: { changesMax: 10_000, changesBytesMax: 33_554_432, versionsMax: 20, versionsBytesMax: 16_777_216, prefixes: [] },
      bindAddr: "0.0.0.0",
      advertiseAddr: "192.0.2.2",
      advertiseAddrWan: "192.0.2.2",
      serfLanBind: "0.0.0.0",
      serfWanBind: "0.0.0.0",
      taggedAddresses: { lan: "192.0.2.2", lan_ipv4: "192.0.2.2", wan: "192.0.2.2", wan_ipv4: "192.0.2.2" },
      ui: false,
      raftMultiplier: undefined,
      gossipLan: {
        gossipNodes: 3,
        gossipInterval: 200,
        probeInterval: 1000,
        probeTimeout: 500,
        suspicionMult: 4,
        retransmitMult: 4,
      },
      gossipWan: {
        gossipNodes: 3,
        gossipInterval: 500,
        probeInterval: 5000,
        probeTimeout: 3000,
        suspicionMult: 6,
        retransmitMult: 4,
      },
      disableKeyringFile: false,
      logLevel: "info",
      enableDebug: false,
      services: [],
      checks: [],
      sections: {},
      warnings: ["bootstrap = true: do not enable unless necessary"],
    });
  });

  it("loadConfig defaults a client agent to leaving on both SIGTERM and SIGINT", async () => {
    const config = await loadConfig({ ...emptySources, fragments: ['data_dir="x"'], validateOnly: true }, configHost());
    assert.deepEqual([config.server, config.leaveOnTerminate, config.skipLeaveOnInterrupt], [false, true, false]);
  });

  it("loadConfig caps autopilot's counts at the largest integer that a leader can write", async () => {
    const { autopilot } = await loadConfig(hcl("autopilot { max_trailing_logs = 1e18 min_quorum = 1e18 }"), configHost());
    assert.deepEqual([autopilot.maxTrailingLogs, autopilot.minQuorum], [Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER]);
  });

  it("loadConfig replaces half a surrogate pair in HCL, so that the leader and the node can write their settings", async () => {
    const source = String.raw`node_meta { a = "\ud800" } kv_history { prefixes = [{ prefix = "\ud800", max_versions = 1 }] }`;
    const config = await loadConfig(hcl(source), configHost());
    assert.equal(config.nodeMeta["a"], "\ufffd");
    assert.equal(config.retention.prefixes[0]?.prefix, "\ufffd");
  });

  it("loadConfig refuses an index without its checksum in raft_skip_entries", async () => {
    await assert.rejects(loadConfig(hcl('raft_skip_entries=["412"]'), configHost()), /cannot have "412". Copy the entry's ID/);
  });

  it("loadConfig uses the default for a zero raft_trailing_logs, raft_snapshot_interval or session_ttl_min", async () => {
    const config = await loadConfig(hcl('raft_trailing_logs=0 raft_snapshot_interval="0s" session_ttl_min="0s"'), configHost());
    assert.deepEqual([config.raftTrailingLogs, config.raftSnapshotInterval, config.sessionTtlMin], [10240, 30_000, 10_000]);
  });

  it("loadConfig derives local script checks and the WAN address, and normalizes datacenter and UI path", async () => {
    const config = await loadConfig(
      hcl('enable_script_checks=true advertise_addr="10.0.0.9" datacenter="DC2" ui_content_path="x"'),
      configHost(),
    );
    assert.deepEqual(
      [config.enableLocalScriptChecks, config.advertiseAddrWan, config.datacenter, config.uiContentPath],
      [true, "10.0.0.9", "dc2", "/x/"],
    );
  });
});

describe("templates of addresses", () => {
  it("loadConfig expands address templates in recursors and join lists, splitting only those at spaces", async () => {
    const all = '{{ GetAllInterfaces | include \\"type\\" \\"IPv4\\" | join \\"address\\" \\" \\" }}';
    const config = await loadConfig(
      hcl(
        `recursors=["{{ GetAllInterfaces | attr \\"address\\" }}", "127.0.0.1", "dns.example:53"] start_join=["${all}"] ` +
          `retry_join=["a b", "${all}"] start_join_wan=["${all}"] retry_join_wan=["${all}", ""]`,
      ),
      configHost(),
    );
    const found = config.retryJoinWan.slice(0, config.retryJoinWan.length / 2);
    assert.ok(found.length > 0 && found.every((address) => /^[\d.]+$/.test(address)), String(found));
    assert.deepEqual(config.retryJoin, ["a b", ...found, ...found]);
    assert.deepEqual(config.retryJoinWan, [...found, ...found]);
    assert.deepEqual(config.recursors, [...new Set([found[0], "127.0.0.1", "dns.example:53"])]);
  });

  it("loadConfig rejects an invalid template in a join list or recursor and reports which", async () => {
    for (const key of ["start_join", "retry_join", "start_join_wan", "retry_join_wan"]) {
      const said = await rejectReason(hcl(`${key}=["{{ Nobody }}"]`));
      assert.equal(said, `1 error occurred:\n\t* ${key}: error parsing "{{ Nobody }}": function "Nobody" not defined`);
    }
    assert.equal(
      await rejectReason(hcl('recursors=["{{ Nobody }}"]')),
      'Invalid DNS recursor template "{{ Nobody }}": function "Nobody" not defined',
    );
    assert.equal(await rejectReason(hcl('recursors=["unix:///a"]')), "DNS Recursors cannot be unix sockets: unix:///a");
  });
});

describe("serf_lan_allowed_cidrs and serf_wan_allowed_cidrs", () => {
  it("loadConfig reports invalid serf_lan_allowed_cidrs before invalid serf_wan_allowed_cidrs", async () => {
    assert.equal(
      await rejectReason(hcl('serf_wan_allowed_cidrs=["q"] serf_lan_allowed_cidrs=["10.0.0.0/8", "zz", "1.2.3.4"]')),
      "serf_lan_allowed_cidrs: 2 errors occurred:\n\t* invalid cidr: zz\n\t* invalid cidr: 1.2.3.4",
    );
    assert.equal(
      await rejectReason(hcl('serf_wan_allowed_cidrs=["q"]')),
      "serf_wan_allowed_cidrs: 1 error occurred:\n\t* invalid cidr: q",
    );
  });
});

describe("config sources", () => {
  const files = {
    "a.hcl": 'recursors=["2.2.2.2"] node_name="file" node_meta { a="file" b="file" } service { name="one" }',
    "b.json": '{"recursors":["3.3.3.3"], "node_meta":{"b":"second"}, "services":[{"name":"two"}], "service":{"name":"three"}}',
  };

  it("loadConfig merges sources in Consul's order: list flags, files, other flags, -hcl fragments", async () => {
    const config = await loadConfig(
      {
        ...dev,
        files: ["a.hcl", "b.json"],
        lists: new Map([["recursors", ["1.1.1.1"]]]),
        scalars: new Map<string, string | Record<string, string>>([
          ["node_name", "flag"],
          ["domain", "flag."],
          ["node_meta", { a: "flag" }],
        ]),
        fragments: ['recursors=["4.4.4.4"] domain="fragment." service { name="four" }'],
      },
      configHost(files),
    );
    assert.deepEqual(config.recursors, ["1.1.1.1", "2.2.2.2", "3.3.3.3", "4.4.4.4"]);
    assert.equal(config.nodeName, "flag");
    assert.equal(config.domain, "fragment.");
    assert.deepEqual(config.nodeMeta, { a: "flag", b: "second" });
    assert.deepEqual(
      config.services.map((service) => service.name),
      ["one", "two", "three", "four"],
    );
  });

  it("loadConfig reads a symbolic link in a directory if only the end of its chain has a known extension", async () => {
    const links: Record<string, string> = { "d/link": "../current", "d/../current": "/etc/live", "/etc/live": "node.hcl" };
    const host = { ...configHost({ "d/link": 'node_name="linked"' }), readLink: async (path: string) => links[path] };
    assert.equal((await loadConfig({ ...dev, files: ["d"] }, host)).nodeName, "linked");
  });

  it("loadConfig warns about a missing ui_dir, and about a certificate without its key", async () => {
    const { warnings } = await loadConfig(hcl('ui_dir = "missing" cert_file = "agent.pem"'), configHost());
    assert.deepEqual(warnings, [
      'ui_dir "missing" does not exist, so the web UI is not available',
      '"agent.pem" is not used, because a certificate needs both cert_file and key_file',
    ]);
  });

  it("loadConfig reads a directory's files in name order, skipping other extensions and subdirectories", async () => {
    const host = configHost({
      "d/b.hcl": 'node_name="b"',
      "d/a.hcl": 'node_name="a"',
      "d/c.txt": "not read",
      "d/sub/z.hcl": 'node_name="z"',
    });
    const config = await loadConfig({ ...dev, files: ["d/"] }, host);
    assert.equal(config.nodeName, "b");
    assert.deepEqual(config.warnings, ["skipping file d/c.txt, extension must be .hcl or .json, or config format must be set"]);
  });

  it("loadConfig refuses a named file with an unknown extension, unless -config-format is given", async () => {
    const host = configHost({ "acl.conf": "acl { enabled = true }" });
    const sources = { ...dev, files: ["acl.conf"] };
    await assert.rejects(loadConfig(sources, host), {
      message: "file acl.conf has unknown extension; must be .hcl or .json, or config format must be set",
    });

    const config = await loadConfig({ ...sources, format: "hcl" }, host);
    assert.equal(config.acl.isEnabled, true);
  });

  it("loadConfig does not warn about skipping the TLS files that the configuration references", async () => {
    const host = configHost({
      "d/tls.hcl": 'ca_file = "d/ca.pem" tls { defaults { cert_file = "./d/a.pem" key_file = "d/a-key.pem" } }',
      ...Object.fromEntries(["ca", "a", "a-key", "unused"].map((name) => [`d/${name}.pem`, "not read"])),
    });
    const { warnings } = await loadConfig({ ...dev, files: ["d"] }, host);
    assert.deepEqual(warnings.join().match(/(?<=skipping file )[^,]+/g), ["d/unused.pem"]);
  });

  it("loadConfig recognizes a TLS file whose path has the separators of Windows", async () => {
    const host = configHost({ "d/tls.hcl": 'ca_file = "d\\\\ca.pem"', "d/ca.pem": "not read" });
    const withSlashes = (path: string) => path.replaceAll("\\", "/");
    assert.doesNotMatch((await loadConfig({ ...dev, files: ["d"] }, { ...host, withSlashes })).warnings.join(), /skipping/);
  });

  it("-config-format applies to every file regardless of its extension", async () => {
    const config = await loadConfig({ ...dev, files: ["c.txt"], format: "json" }, configHost({ "c.txt": '{"node_name":"c"}' }));
    assert.equal(config.nodeName, "c");
    assert.match(
      await rejectReason({ ...dev, files: ["a.hcl"], format: "json" }, { "a.hcl": "a=1" }),
      /^failed to parse a.hcl: At 1:1: invalid character 'a'/,
    );
  });

  it("loadConfig rejects a file that is not UTF-8, and names it", async () => {
    for (const name of ["a.hcl", "a.json"]) {
      const host = configHost({ [name]: Buffer.from('{"node_name":"Zürich"}', "latin1") });
      await assert.rejects(loadConfig({ ...dev, files: [name] }, host), {
        message: /^a\.\w+ is not encoded as UTF-8\. Save it as UTF-8/,
      });
    }
  });

  it("loadConfig rejects a file in UTF-16 without a byte order mark, and names the cause", async () => {
    const host = configHost({ "a.json": Buffer.from('{"node_name":"a"}', "utf16le") });
    await assert.rejects(loadConfig({ ...dev, files: ["a.json"] }, host), {
      message: /^a\.json has a NUL character in line 1, so it is encoded as UTF-16, or damaged\. Save it as UTF-8/,
    });
  });

  it("a null in JSON does not undo the default_policy of an earlier file", async () => {
    const host = configHost({ "d/a.hcl": 'acl { default_policy = "deny" }', "d/b.json": '{"acl":{"default_policy":null}}' });
    const { acl } = await loadConfig({ ...dev, files: ["d"] }, host);
    assert.equal(acl.defaultPolicy, "deny");
  });

  it("loadConfig rejects a file larger than 4 MiB", async () => {
    const said = await rejectReason({ ...dev, files: ["a.hcl"] }, { "a.hcl": `#${"x".repeat(4 * 1024 * 1024)}` });
    assert.equal(said, "failed to parse a.hcl: larger than 4194304 bytes");
  });

  it("loadConfig passes through sections that plugins declare and rejects undeclared ones", async () => {
    const config = await loadConfig({ ...hcl('mine { a = 1 b = ["x"] }'), sections: ["mine", "absent"] }, configHost());
    assert.deepEqual(config.sections, { mine: [{ a: 1, b: ["x"] }] });
    assert.match(await rejectReason(hcl("mine { a = 1 }")), /invalid config key mine/);
  });
});

describe("the origin of a wrong value", () => {
  const originsIn = async (files: Readonly<Record<string, string>>, sources = dev): Promise<readonly string[]> => {
    const reason = await rejectReason({ ...sources, files: ["d"] }, files);
    assert.notEqual(reason, "accepted");
    return reason.split("\n").filter((line) => / is set (at|in) /.test(line));
  };

  it("an error about a value names the last file that sets it, with the line and column", async () => {
    const origins = await originsIn({
      "d/a.hcl": 'acl { token_ttl = "1s" }',
      "d/b.hcl": 'acl {\n  enabled = true\n  token_ttl = "7d"\n}',
      "d/c.json": '{\n "retry_interval": "x"}',
    });
    assert.deepEqual(origins, ["acl.token_ttl is set at d/b.hcl:3:3", "retry_interval is set at d/c.json:2:2"]);
  });

  it("an error about a list names each file that adds to it", async () => {
    const origins = await originsIn({ "d/a.hcl": 'recursors = ["0.0.0.0"]', "d/b.hcl": 'recursors = ["10.0.0.1"]' });
    assert.deepEqual(origins, ["recursors is set at d/a.hcl:1:1", "recursors is set at d/b.hcl:1:1"]);
  });

  it("an error does not blame a file whose value a flag has replaced", async () => {
    assert.deepEqual(await originsIn({ "d/a.hcl": 'log_level = "info"' }, hcl('log_level = "loud"')), []);
  });

  for (const [content, origin] of [
    ['log_level = "loud"', "log_level is set at d/a.hcl:1:1"],
    ['acl { default_policy = "Deny" }', "acl.default_policy is set at d/a.hcl:1:7"],
    ["read_replica = true", "read_replica is set at d/a.hcl:1:1"],
    ['dns_config { service_ttl { web = "1d" } }', "dns_config.service_ttl is set at d/a.hcl:1:14"],
    ['http_config { allow_write_http_from = ["zz"] }', "http_config.allow_write_http_from is set at d/a.hcl:1:15"],
  ] as const) {
    it(`the error for ${content} names the key as it was written`, async () => {
      assert.deepEqual(await originsIn({ "d/a.hcl": content }), [origin]);
    });
  }
});

describe("telemetry", () => {
  it("loadConfig parses telemetry.statsd_address and warns about invalid prefix_filter rules", async () => {
    const { telemetry, warnings } = await loadConfig(
      {
        ...dev,
        fragments: [
          'telemetry { statsd_address = "[2001:db8::1]:8125" prefix_filter = ["+consul.raft", "-consul.http", "", "x"] metrics_prefix = "a" }',
        ],
      },
      configHost(),
    );
    assert.deepEqual(telemetry.statsdAddress, { host: "2001:db8::1", port: 8125 });
    assert.deepEqual([telemetry.metricsPrefix, telemetry.prefixFilter], ["a", ["+consul.raft", "-consul.http"]]);
    assert.deepEqual(
      warnings.filter((warning) => /filter/i.test(warning)),
      ["Cannot have empty filter rule in prefix_filter", "Filter rule must begin with either '+' or '-': \"x\""],
    );
  });

  for (const [address, expected] of [
    [":8125", { host: "127.0.0.1", port: 8125 }],
    ["unix:///var/run/datadog/dsd.socket", { path: "/var/run/datadog/dsd.socket" }],
    ["unixgram://dsd.socket", { path: "dsd.socket" }],
  ] as const) {
    it(`loadConfig accepts the dogstatsd_addr ${address}`, async () => {
      const { telemetry } = await loadConfig(hcl(`telemetry { dogstatsd_addr = "${address}" }`), configHost());
      assert.deepEqual(telemetry.dogstatsdAddress, expected);
    });
  }

  for (const address of [":", "unix:///a", "192.0.2.1", "192.0.2.1:0", "192.0.2.1:70000"]) {
    it(`loadConfig ignores the invalid statsd_address ${address} with a warning`, async () => {
      const { telemetry, warnings } = await loadConfig(hcl(`telemetry { statsd_address = "${address}" }`), configHost());
      assert.equal(telemetry.statsdAddress, undefined);
      assert.match(warnings.join(), /telemetry\.statsd_address: no metrics are sent; .* is not a host and a port/);
    });
  }
});

describe("unsupported features", () => {
  for (const { title, input, outcome } of readCases("left-out.txt")) {
    it(`loadConfig with an unsupported feature, ${title}: ${input}`, async () => {
      const server = { ...emptySources, fragments: ['data_dir = "x" server = true bind_addr = "127.0.0.1"', input] };
      const said = await loadConfig(server, configHost()).then(
        ({ warnings }) => ["starts", ...warnings].join("\n"),
        (error: unknown) => `refused\n${messageOf(error).trim()}`,
      );
      assert.equal(said, outcome);
    });
  }

  it("every unsupported config key has exactly one explanation", () => {
    const explained = unsupportedKeyGroups.flatMap(({ keys }) => keys);
    assert.equal(new Set(explained).size, explained.length);
    const rows = configKeys.filter(({ status }) => status === "unsupported").map(({ key }) => key);
    assert.deepEqual(explained.sort(), rows.sort());
  });

  const harmless = [
    'acl { enabled = false default_policy = "deny" tokens { default = "x" agent = "y" } }',
    "connect { enabled = false } verify_incoming = false verify_outgoing = false",
    'retry_join_wan = [] start_join_wan = [] watches = [] retry_interval_wan = "10s"',
    "ports { https = -1 grpc = 0 } raft_protocol = 3 protocol = 3 limits { rpc_rate = -1 }",
    'autopilot { cleanup_dead_servers = true last_contact_threshold = "0.2s" }',
    'reconnect_timeout = "0h" telemetry { metrics_prefix = "consul" filter_default = true }',
    'primary_datacenter = "DC1" ae_interval = "5s" snapshot_agent { a = 1 }',
  ];
  for (const fragment of harmless) {
    it(`loadConfig does not warn about ${fragment}`, async () => {
      assert.deepEqual((await loadConfig(hcl(fragment), configHost())).warnings, []);
    });
  }
});

describe("config values", () => {
  it("configKeys marks at least 15 keys as fixed", () => {
    assert.ok(configKeys.filter((row) => row.status === "fixed").length >= 15);
  });

  it("loadConfig disables a port below 1, except that 0 means any free port with freePorts", async () => {
    const off = await loadConfig(hcl("ports { dns = 0 http = -5 }"), configHost());
    assert.deepEqual([off.ports.dns, off.ports.http, off.dnsAddrs, off.httpAddrs], [-1, -1, [], []]);
    const free = await loadConfig({ ...hcl("ports { dns = 0 http = 0 }"), freePorts: true }, configHost());
    assert.deepEqual([free.ports.dns, free.httpAddrs], [0, [{ host: "127.0.0.1", port: 0 }]]);
  });

  for (const [addresses, host] of [
    ["", "0.0.0.0"],
    ['dns = "127.0.0.1"', "127.0.0.1"],
    ['dns = "127.0.0.1" dns_tls = "10.0.0.1"', "10.0.0.1"],
  ])
    it(`DNS over TLS listens on ${host} with client_addr 0.0.0.0 and addresses { ${addresses} }`, async () => {
      const settings = `client_addr = "0.0.0.0" ports { dns_tls = 853 } addresses { ${addresses} }`;
      assert.deepEqual((await loadConfig(hcl(settings), configHost())).dnsTlsAddrs, [{ host, port: 853 }]);
    });

  it("loadConfig accepts multiple client addresses, bracketed IPv6 and a Unix socket for HTTP", async () => {
    const config = await loadConfig(
      hcl('client_addr="127.0.0.1 [::1]" addresses { http = "unix:///run/c.sock 10.0.0.1" } unix_sockets { mode = "0700" }'),
      configHost(),
    );
    assert.deepEqual(config.clientAddrs, ["127.0.0.1", "::1"]);
    assert.deepEqual(config.dnsAddrs, [
      { host: "127.0.0.1", port: 8600 },
      { host: "::1", port: 8600 },
    ]);
    assert.deepEqual(config.httpAddrs, [{ path: "/run/c.sock" }, { host: "10.0.0.1", port: 8500 }]);
    assert.deepEqual(config.unixSockets, { user: "", group: "", mode: "0700" });
  });

  it("loadConfig advertises the only private IPv4 address and rejects an ambiguous choice", async () => {
    const server = { ...emptySources, fragments: ['data_dir="x" server=true bind_addr="0.0.0.0"'] };
    const detect = async (...addresses: readonly string[]): Promise<string> =>
      loadConfig(server, configHost({}, addresses)).then(
        (config) => config.advertiseAddr,
        (error: unknown) => messageOf(error),
      );
    assert.equal(await detect("10.0.0.1", "8.8.8.8", "fe80::1"), "10.0.0.1");
    assert.equal(
      await detect("10.0.0.1", "10.0.0.2"),
      "Multiple private IPv4 addresses found. Please configure one with 'bind' and/or 'advertise'.",
    );
    assert.equal(await detect("8.8.8.8"), "No private IPv4 address found");
    assert.equal(await detect(), "127.0.0.1");
  });

  it("loadConfig ignores an idle bridge for the advertise address if another interface has a carrier", async () => {
    const server = { ...emptySources, fragments: ['data_dir="x" server=true bind_addr="0.0.0.0"'] };
    const allInterfaces = () => configHost({}, ["10.0.0.1", "172.17.0.1"]).interfaces();
    const { advertiseAddr } = await loadConfig(server, { ...configHost({}, ["10.0.0.1"]), allInterfaces });
    assert.equal(advertiseAddr, "10.0.0.1");
  });

  it("loadConfig advertises an interface without a carrier, but not one that is down", async () => {
    const server = { ...emptySources, fragments: ['data_dir="x" server=true bind_addr="0.0.0.0"'] };
    const configured = configHost({}, ["10.0.0.1", "10.0.0.2"]).interfaces();
    const allInterfaces = () => configured.map((entry) => (entry.address === "10.0.0.1" ? { ...entry, flags: [] } : entry));
    const config = await loadConfig(server, { ...configHost({}, []), allInterfaces });
    assert.equal(config.advertiseAddr, "10.0.0.2");
  });

  it("loadConfig advertises the public IPv6 address when bind_addr is ::", async () => {
    const server = { ...emptySources, fragments: ['data_dir="x" server=true bind_addr="::"'] };
    const config = await loadConfig(server, configHost({}, ["fe80::1", "fc00::1", "2600::1"]));
    assert.equal(config.advertiseAddr, "2600::1");
    assert.deepEqual(config.taggedAddresses, { lan: "2600::1", lan_ipv6: "2600::1", wan: "2600::1", wan_ipv6: "2600::1" });
  });

  it("loadConfig overrides tagged_addresses with advertised ones and defaults WAN addresses to LAN", async () => {
    const config = await loadConfig(
      hcl('tagged_addresses { lan = "1.2.3.4" foo = "x" } advertise_addr_ipv6 = "::5"'),
      configHost(),
    );
    assert.deepEqual(config.taggedAddresses, {
      foo: "x",
      lan: "127.0.0.1",
      lan_ipv4: "127.0.0.1",
      lan_ipv6: "::5",
      wan: "127.0.0.1",
      wan_ipv4: "127.0.0.1",
      wan_ipv6: "::5",
    });
  });

  it("loadConfig reads bootstrap_expect, LAN and WAN join settings, and autopilot", async () => {
    const config = await loadConfig(
      {
        ...emptySources,
        fragments: [
          `data_dir="x" server=true bootstrap_expect=3 start_join=["a"] retry_join=["b:1","c"] retry_interval="5s" retry_max=4
          autopilot { cleanup_dead_servers=false min_quorum=3 server_stabilization_time="1s" }`,
        ],
      },
      configHost(),
    );
    assert.equal(config.bootstrapExpect, 3);
    assert.deepEqual(config.warnings, ["bootstrap_expect > 0: expecting 3 servers"]);
    assert.deepEqual([config.retryJoin, config.retryInterval, config.retryMax], [["b:1", "c", "a"], 5000, 4]);
    const wan = await loadConfig(
      {
        ...emptySources,
        fragments: [`data_dir="x" server=true start_join_wan=["d"] retry_join_wan=["e"] retry_interval_wan="7s" retry_max_wan=2`],
      },
      configHost(),
    );
    assert.deepEqual([wan.retryJoinWan, wan.retryIntervalWan, wan.retryMaxWan], [["e", "d"], 7000, 2]);
    assert.deepEqual(config.autopilot, {
      cleanupDeadServers: false,
      lastContactThreshold: 200,
      maxTrailingLogs: 250,
      minQuorum: 3,
      serverStabilizationTime: 1000,
      redundancyZoneTag: "",
      disableUpgradeMigration: false,
      upgradeVersionTag: "",
    });
  });

  it("loadConfig accepts bootstrap_expect = 1 in dev mode", async () => {
    const config = await loadConfig(hcl("bootstrap_expect = 1"), configHost());
    assert.deepEqual([config.devMode, config.bootstrap, config.bootstrapExpect], [true, true, 0]);
  });

  it("loadConfig accepts a service with the address 0.0.0.0, and warns that the servers will refuse it", async () => {
    const { warnings } = await loadConfig(hcl('service { name = "web" address = "0.0.0.0" }'), configHost());
    assert.match(warnings.join(), /The servers will refuse service "web": Invalid service address/);
  });

  it("loadConfig accepts an empty circonus_submission_interval, which is a string in Consul", async () => {
    await loadConfig(hcl('telemetry { circonus_submission_interval = "" }'), configHost());
  });

  it("loadConfig warns about a datacenter whose name is not a DNS label", async () => {
    const { warnings } = await loadConfig(hcl('datacenter = "eu_west"'), configHost());
    assert.match(warnings.join(), /datacenter "eu_west" is not a valid DNS label/);
  });

  it("loadConfig treats bootstrap_expect = 1 as bootstrap mode, with a warning", async () => {
    const config = await loadConfig(
      { ...emptySources, fragments: ['data_dir="x" server=true bootstrap_expect=1'] },
      configHost(),
    );
    assert.deepEqual([config.bootstrap, config.bootstrapExpect], [true, 0]);
    assert.deepEqual(config.warnings, [
      "BootstrapExpect is set to 1; this is the same as Bootstrap mode.",
      "bootstrap = true: do not enable unless necessary",
    ]);
  });

  it("loadConfig requires a read_replica to be a server that does not bootstrap", async () => {
    const load = (text: string) => loadConfig({ ...hcl(text), devMode: false, inMemory: true }, configHost());
    for (const key of ["read_replica", "non_voting_server"]) {
      const { readReplica, warnings } = await load(`server=true ${key}=true`);
      assert.deepEqual([readReplica, warnings], [true, []]);
    }
    await assert.rejects(load("read_replica=true"), /requires 'server = true'/);
    assert.equal((await load("server=true read_replica=true bootstrap_expect=3")).bootstrapExpect, 0);
    for (const setting of ["bootstrap=true", "bootstrap_expect=1"])
      await assert.rejects(load(`server=true read_replica=true ${setting}`), /cannot bootstrap a cluster/);
    await assert.rejects(loadConfig({ ...hcl("read_replica=true"), devMode: true }, configHost()), /cannot bootstrap a cluster/);
  });

  it("loadConfig quotes an address template that finds nothing in an error or a warning", async () => {
    const template = '"{{ GetInterfaceIP `none` }}"';
    const named = `${template} finds no address on this machine`;
    const load = (text: string) => loadConfig(hcl(text), configHost());
    for (const key of ["bind_addr", 'bind_addr="0.0.0.0" advertise_addr', 'bind_addr="::" advertise_addr_ipv6'])
      await assert.rejects(load(`${key}=${template}`), ({ message }: Error) => message.endsWith(named));
    const texts = ["client_addr", "advertise_addr", "advertise_addr_wan", "serf_lan"].map((key) => [key, `${key}=${template}`]);
    const lists = ["retry_join", "start_join_wan", "recursors"].map((key) => [key, `${key}=[${template}]`]);
    for (const [key, text] of [...texts, ...lists, ["addresses.http", `addresses { http=${template} }`]])
      assert.ok((await load(`bind_addr="127.0.0.1" ${text}`)).warnings.includes(`${key}: ${named}`), key);
  });

  it("loadConfig warns about a template that finds nothing beside other addresses, unless it is a condition", async () => {
    const warningsFor = async (addresses: string) =>
      (await loadConfig(hcl(`bind_addr="127.0.0.1" client_addr="${addresses}"`), configHost())).warnings;
    assert.deepEqual(await warningsFor("127.0.0.1 {{ GetInterfaceIP `none` }} {{ `::1` }}"), [
      'client_addr: "{{ GetInterfaceIP `none` }}" finds no address on this machine',
    ]);
    assert.deepEqual(await warningsFor("127.0.0.1 {{ with GetInterfaceIP `none` }}{{ . }}{{ end }}"), []);
  });

  it("loadConfig warns about deprecated and Enterprise keys, a non-DNS node name and risky settings", async () => {
    const config = await loadConfig(
      hcl('node_name="a b" partition="a" enable_script_checks=true acl_enforce_version_8=true client_addr=""'),
      configHost(),
    );
    assert.deepEqual(config.warnings, [
      'config key "acl_enforce_version_8" is deprecated and should be removed',
      '"partition" is a Consul Enterprise configuration and will have no effect',
      "client_addr is empty, client services (DNS, HTTP, HTTPS, GRPC) will not be listening for connections",
      'Node name "a b" will not be discoverable via DNS due to invalid characters. Valid characters include all alpha-numerics and dashes.',
      "using enable-script-checks without ACLs and without allow_write_http_from is DANGEROUS, use enable-local-script-checks instead, see https://www.hashicorp.com/blog/protecting-consul-from-rce-risk-in-specific-configurations/",
    ]);
  });
});

describe("loadDefinitionsFromFile", () => {
  it("loadDefinitionsFromFile reads both the service and the services blocks of a file", async () => {
    const host = configHost({ "s.hcl": 'service { name="a" } services { name="b" }' });
    assert.deepEqual(
      (await loadDefinitionsFromFile("s.hcl", host)).services.map((service) => service.name),
      ["b", "a"],
    );
  });

  it("loadDefinitionsFromFile warns about a partition, and reads a check outside a service", async () => {
    const host = configHost({ "s.hcl": 'service { name="a" partition="east" } check { name="c" ttl="1s" }' });
    const warnings: string[] = [];
    const { checks } = await loadDefinitionsFromFile("s.hcl", host, warnings);
    assert.deepEqual([warnings, checks[0]?.name], [["service.partition: has no effect in this agent"], "c"]);
  });

  it("loadDefinitionsFromFile reports all errors of an invalid file, and rejects a missing file", async () => {
    const host = configHost({ "s.json": '{"service":{"name":"a","weights":{"passing":0},"check":{"id":"c","ttl":"x"}}}' });
    await assert.rejects(loadDefinitionsFromFile("s.json", host), {
      code: "config-invalid",
      message: /^failed to parse s.json: 2 errors occurred:\n\t\* Invalid weight definition for service a/,
    });
    await assert.rejects(loadDefinitionsFromFile("none.json", host), { message: "open none.json: no such file or directory" });
  });
});

const noTls = {
  caFile: "",
  caPath: "",
  certFile: "",
  keyFile: "",
  verifyIncoming: false,
  versionMin: "TLSv1.2",
  cipherSuites: [],
} as const;

const devConfig: Omit<AgentConfig, "services" | "checks" | "warnings" | "sections"> = {
  devMode: true,
  server: true,
  bootstrap: false,
  bootstrapExpect: 0,
  readReplica: false,
  datacenter: "dc1",
  nodeName: "vm",
  nodeId: "",
  nodeMeta: {},
  locality: undefined,
  reportedVersion: "2.1.1",
  protocol: 2,
  dataDir: undefined,
  bindAddr: "127.0.0.1",
  advertiseAddr: "127.0.0.1",
  advertiseAddrWan: "127.0.0.1",
  serfLanBind: "127.0.0.1",
  serfWanBind: "127.0.0.1",
  taggedAddresses: { lan: "127.0.0.1", lan_ipv4: "127.0.0.1", wan: "127.0.0.1", wan_ipv4: "127.0.0.1" },
  clientAddrs: ["127.0.0.1"],
  httpAddrs: [{ host: "127.0.0.1", port: 8500 }],
  httpsAddrs: [],
  dnsTlsAddrs: [],
  tls: { rpc: noTls, https: noTls, verifyOutgoing: false, verifyServerHostname: false, isForChecks: false, serverName: "" },
  autoEncrypt: { tls: false, allowTls: false, dnsSan: [], ipSan: [] },
  connect: { isEnabled: true, caProvider: "", caConfig: {}, clusterId: "" },
  dnsAddrs: [{ host: "127.0.0.1", port: 8600 }],
  ports: {
    dns: 8600,
    dnsTls: -1,
    http: 8500,
    https: -1,
    server: 8300,
    serfLan: 8301,
    serfWan: 8302,
    grpc: -1,
    sidecarMin: 21000,
    sidecarMax: 21255,
  },
  unixSockets: { user: "", group: "", mode: "" },
  domain: "consul.",
  altDomain: "",
  recursors: [],
  dns: {
    allowStale: true,
    maxStale: 87600 * 3600 * 1000,
    useCache: false,
    cacheMaxAge: 0,
    serveStaleMaxAge: 86_400_000,
    aRecordLimit: 0,
    udpAnswerLimit: 3,
    disableCompression: false,
    enableTruncate: false,
    nodeTtl: 0,
    serviceTtl: {},
    onlyPassing: false,
    recursorTimeout: 2000,
    recursorStrategy: "sequential",
    nodeMetaTxt: true,
    soa: { refresh: 3600, retry: 600, expire: 86400, minTtl: 0 },
  },
  translateWanAddrs: false,
  http: {
    blockEndpoints: [],
    allowWriteHttpFrom: [],
    allowedHosts: [],
    allowedOrigins: [],
    maxHeaderBytes: 0,
    responseHeaders: {},
    useCache: true,
    unprintableCharFilter: true,
    kvKeyValidation: true,
  },
  cache: { fetchRate: Number.POSITIVE_INFINITY, fetchMaxBurst: 2 },
  limits: {
    httpMaxConnsPerClient: 200,
    kvMaxValueSize: 524288,
    txnMaxReqLen: 524288,
    rpcMaxConnsPerClient: 100,
    httpsHandshakeTimeout: 5000,
    rpcHandshakeTimeout: 5000,
    rpcRate: Number.POSITIVE_INFINITY,
    rpcMaxBurst: 1000,
    requestLimits: { mode: "disabled", readRate: Number.POSITIVE_INFINITY, writeRate: Number.POSITIVE_INFINITY },
  },
  ui: true,
  uiDir: "",
  uiDashboards: {},
  uiContentPath: "/ui/",
  allowRemoteCheckTypes: [],
  enableScriptChecks: false,
  enableLocalScriptChecks: false,
  checkUpdateInterval: 300_000,
  checkOutputMaxSize: 4096,
  discardCheckOutput: false,
  useStreamingBackend: true,
  defaultQueryTime: 300_000,
  maxQueryTime: 600_000,
  discoveryMaxStale: 0,
  sessionTtlMin: 10_000,
  retryJoin: [],
  atlasInfrastructure: "",
  atlasJoin: false,
  retryInterval: 30_000,
  retryMax: 0,
  retryJoinWan: [],
  retryIntervalWan: 30_000,
  retryMaxWan: 0,
  reconnectTimeoutLan: 0,
  reconnectTimeoutWan: 0,
  serfLanAllowedCidrs: [],
  serfWanAllowedCidrs: [],
  rejoinAfterLeave: false,
  telemetry: {
    metricsPrefix: "consul",
    disableHostname: false,
    filterDefault: true,
    prefixFilter: [],
    statsdAddress: undefined,
    statsiteAddress: undefined,
    dogstatsdAddress: undefined,
    dogstatsdTags: [],
    prometheusRetentionTime: 0,
  },
  acl: {
    isEnabled: false,
    primaryDatacenter: "dc1",
    defaultPolicy: "allow",
    intentionPolicy: "",
    downPolicy: "extend-cache",
    tokenTtl: 30_000,
    policyTtl: 30_000,
    roleTtl: 30_000,
    demandsKeyList: false,
    replicatesTokens: false,
    persistsTokens: false,
    issuesAgentTokens: false,
    initialManagement: "",
    tokens: { default: "", agent: "", recovery: "", replication: "", registration: "", dns: "" },
  },
  retention: {
    changesMax: 10_000,
    changesBytesMax: 33_554_432,
    versionsMax: 20,
    versionsBytesMax: 16_777_216,
    prefixes: [],
    isOnByDefault: true,
  },
  autopilot: {
    cleanupDeadServers: true,
    lastContactThreshold: 200,
    maxTrailingLogs: 250,
    minQuorum: 0,
    serverStabilizationTime: 10_000,
    redundancyZoneTag: "",
    disableUpgradeMigration: false,
    upgradeVersionTag: "",
  },
  raftMultiplier: 1,
  raftSnapshotThreshold: 16384,
  raftSnapshotInterval: 30_000,
  raftTrailingLogs: 10240,
  raftSkipEntries: [],
  rpcHoldTimeout: 7000,
  leaveDrainTime: 5000,
  leaveOnTerminate: false,
  skipLeaveOnInterrupt: true,
  gossipLan: { gossipNodes: 3, gossipInterval: 100, probeInterval: 100, probeTimeout: 100, suspicionMult: 3, retransmitMult: 4 },
  gossipWan: { gossipNodes: 3, gossipInterval: 100, probeInterval: 100, probeTimeout: 100, suspicionMult: 3, retransmitMult: 4 },
  encrypt: "",
  usesJoinCode: false,
  encryptVerifyIncoming: true,
  encryptVerifyOutgoing: true,
  disableKeyringFile: true,
  logLevel: "debug",
  logJson: false,
  enableSyslog: false,
  syslogFacility: 16,
  logFile: "",
  logRotateBytes: 0,
  logRotateDuration: 0,
  logRotateMaxFiles: 0,
  audit: { isEnabled: false, rpcEnabled: true, sinks: [] },
  watches: [],
  autoReloadConfig: false,
  snapshotCopy: false,
  restore: "",
  restorePartial: false,
  plugins: [],
  pidFile: "",
  enableDebug: true,
  disableUpdateCheck: false,
  disableRemoteExec: true,
  disableRemoteRepair: false,
  disableCoordinates: false,
  disableHostNodeId: true,
  bootstrapEntries: [],
  enableCentralServiceConfig: true,
};
