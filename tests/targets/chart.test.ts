/** The manifests that Helm renders from the chart, without a cluster. */
import assert from "node:assert/strict";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { loadAll } from "js-yaml";
import { Page } from "../support/listings.ts";
import { findHelm } from "../support/peer.ts";
import { root, run, temporaryFolder } from "../support/system.ts";

type Strings = Readonly<Record<string, string>>;
type Metadata = { name: string; namespace?: string; labels: Strings; annotations?: Strings };
type Container = { securityContext: object; args: string[]; env: { name: string; value: string }[] };
type Volume = { name: string; projected?: { defaultMode: number } };
type Pod = { metadata: Metadata; spec: Record<string, unknown> & { containers: Container[]; volumes: Volume[] } };

interface Manifest {
  kind: string;
  metadata: Metadata;
  data: Strings;
  spec: Record<string, unknown> & { template: Pod; ports: { port: number }[] };
  rules?: object[];
  roleRef?: { kind: string; name: string };
  subjects?: Strings[];
}

const helm = findHelm();
const chart = join(root, "deploy/helm");
const agentOptions = "client.enabled=true,readReplicas=1";
const allOptions = `${agentOptions},dns.enabled=true,sync.enabled=true,authMethod.enabled=true,authMethod.namespaces={shop},\
prometheus.enabled=true,ingress.enabled=true,ingress.hosts={ui.example},ingress.tls[0].secretName=ui,\
networkPolicy.enabled=true,\
networkPolicy.apiFrom[0].ipBlock.cidr=192.0.2.0/24`;
const withoutServers = "server.enabled=false,client.enabled=true,externalServers.hosts={a.example}";
const external = `${withoutServers},secrets.gossip=a,secrets.ca=a,secrets.clientToken=a`;

async function runHelm(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run("path" in helm ? helm.path : "", args);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

async function render(values = "", path = chart): Promise<Manifest[]> {
  const text = await runHelm("template", "consul", path, "--namespace=ns", `--set=${values}`);
  return loadAll(text).filter(Boolean) as Manifest[];
}

/** Makes a chart with these dependencies on Proconsul's, and these values in YAML. */
function createParent(dependencies: readonly object[], values: string): string {
  const folder = temporaryFolder();
  cpSync(chart, join(folder, "charts/proconsul"), { recursive: true });
  const all = dependencies.map((fields) => ({ name: "proconsul", version: ">=0.0.0-0", ...fields }));
  writeFileSync(
    join(folder, "Chart.yaml"),
    JSON.stringify({ apiVersion: "v2", name: "shop", version: "0.1.0", dependencies: all }),
  );
  writeFileSync(join(folder, "values.yaml"), values);
  return folder;
}

const ofKind = (manifests: readonly Manifest[], pattern: RegExp) => manifests.filter(({ kind }) => pattern.test(kind));
const workloads = (manifests: readonly Manifest[]) => ofKind(manifests, /Set$|^Job$/);
const find = (manifests: readonly Manifest[], kind: string, name: string): Manifest =>
  manifests.find((one) => one.kind === kind && one.metadata.name === name) ?? assert.fail(`no ${kind} ${name}`);
const configOf = (manifests: readonly Manifest[], component: string) =>
  JSON.parse(find(manifests, "ConfigMap", `consul-${component}`).data["chart.json"] as string);

/** Maps the name of each manifest, without the suffix of a Job, to a part of it. */
function byName<Part>(manifests: readonly Manifest[], partOf: (manifest: Manifest) => Part): Record<string, Part> {
  const nameOf = ({ kind, metadata }: Manifest) => (kind === "Job" ? metadata.name.replace(/-\w+$/, "") : metadata.name);
  return Object.fromEntries(manifests.map((manifest) => [nameOf(manifest), partOf(manifest)]));
}

/** Fails for each name that is not among the words of `known`. */
function assertOnly(names: readonly string[], known: string): void {
  const words = known.split(/\s+/);
  assert.deepEqual(
    names.filter((name) => !words.includes(name)),
    [],
  );
}

/** The names of the files in /consul/secrets. */
function secretFiles({ spec }: Manifest): string[] {
  const volume = spec.template.spec.volumes.find((one) => "projected" in one);
  return [...JSON.stringify(volume ?? {}).matchAll(/"path":"(.*?)"/g)].map(([, path]) => path as string).sort();
}

/** Runs an agent's start script in a folder, where each secret is its name and `consul` is echo. */
async function startAgent(workload: Manifest, { data }: Manifest, emptySecret = ""): Promise<{ flags: string; config: string }> {
  const folder = temporaryFolder();
  for (const name of ["config", "secrets", "run"]) mkdirSync(join(folder, name));
  for (const [name, content] of Object.entries(data))
    writeFileSync(join(folder, "config", name), content.replaceAll("/consul/", ""));
  for (const name of secretFiles(workload))
    writeFileSync(join(folder, "secrets", name), name === emptySecret ? "\n" : `${name}\n`);
  writeFileSync(join(folder, "consul"), '#!/bin/sh\necho "$@"', { mode: 0o755 });
  const env = { POD_NAME: "pod-0", POD_IP: "192.0.2.1", NODE_NAME: "node", PATH: `${folder}:${process.env["PATH"]}` };
  const [command = "", ...args] = workload.spec.template.spec.containers[0]?.args ?? [];
  const { code, stdout, stderr } = await run(
    command,
    args.map((word) => word.replace("/consul/", "")),
    { cwd: folder, env },
  );
  assert.equal(code, 0, stderr);
  return { flags: stdout.trim(), config: readFileSync(join(folder, "run/pod.hcl"), "utf8").replace(/\s+/g, " ").trim() };
}

describe("the rendered Helm chart", { skip: "missing" in helm && helm.missing }, () => {
  it("the chart passes helm lint --strict", async () => {
    await runHelm("lint", "--strict", chart);
  });

  it("two renderings of the chart are equal, and have no hook and no secret", async () => {
    const manifests = await render(allOptions);
    assert.deepEqual(await render(allOptions), manifests);
    assert.doesNotMatch(JSON.stringify(manifests), /helm\.sh\/hook/);
    assert.deepEqual(
      byName(ofKind(manifests, /^Secret$/), ({ data }) => data),
      { "consul-auth-method": undefined },
    );
  });

  it("each Job of the chart gets another name when its Pod changes", async () => {
    const changed = join(temporaryFolder(), "chart");
    cpSync(chart, changed, { recursive: true });
    const file = join(changed, "templates/_jobs.tpl");
    writeFileSync(file, readFileSync(file, "utf8").replace("256Mi", "257Mi"));
    const jobs = ofKind([...(await render()), ...(await render("", changed)), ...(await render("image.tag=next"))], /^Job$/);
    assert.equal(new Set(jobs.map(({ metadata }) => metadata.name)).size, 6);
  });

  for (const [options, values] of Object.entries({ "few options": agentOptions, "all options": allOptions })) {
    it(`with ${options}, each agent of the chart verifies its peers by TLS, and denies by default`, async () => {
      const manifests = await render(values);
      for (const component of ["server", "replica", "client"]) {
        const { tls, acl, ports, ...others } = configOf(manifests, component);
        const files = {
          ca_file: "/consul/secrets/ca.crt",
          cert_file: "/consul/secrets/tls.crt",
          key_file: "/consul/secrets/tls.key",
        };
        const internal_rpc = { verify_incoming: true, verify_server_hostname: true };
        assert.deepEqual(tls, { defaults: { ...files, verify_outgoing: true }, internal_rpc });
        assert.deepEqual(acl, { enabled: true, default_policy: "deny", issue_agent_tokens: component !== "client" });
        assert.deepEqual(ports, { https: 8501, dns: values === allOptions && component !== "client" ? 8600 : -1 });
        // A further key, such as encrypt_verify_incoming, could weaken these.
        const known = `auto_encrypt data_dir datacenter domain kubernetes_sync leave_on_terminate read_replica retry_interval
          retry_join server telemetry ui_config`;
        assertOnly(Object.keys(others), known);
        const { "start.sh": _, "chart.json": __, ...further } = find(manifests, "ConfigMap", `consul-${component}`).data;
        assert.deepEqual(
          Object.values(further).map((content) => JSON.parse(content)),
          component === "server" ? [{}, { bootstrap_expect: 3 }] : [{}],
        );
      }
    });

    it(`with ${options}, each Pod of the chart is restricted, and shares nothing with its node`, async () => {
      const pods = workloads(await render(values)).map(({ spec }) => spec.template.spec);
      assert.equal(pods.length, 5);
      for (const pod of pods) {
        assert.deepEqual(pod["securityContext"], {
          ...{ runAsNonRoot: true, runAsUser: 100, runAsGroup: 1000, fsGroup: 1000, fsGroupChangePolicy: "OnRootMismatch" },
          seccompProfile: { type: "RuntimeDefault" },
        });
        const restricted = { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ["ALL"] } };
        assert.deepEqual(
          pod.containers.map(({ securityContext }) => securityContext),
          [restricted],
        );
        assert.doesNotMatch(JSON.stringify(pod), /"host[A-Z]\w*":/);
        const fields = `affinity automountServiceAccountToken containers enableServiceLinks restartPolicy securityContext
          serviceAccountName terminationGracePeriodSeconds volumes`;
        assertOnly(Object.keys(pod), fields);
      }
    });

    it(`with ${options}, each Pod of the chart keeps secrets in memory, and out of its variables`, async () => {
      for (const { spec } of workloads(await render(values))) {
        const { volumes, containers } = spec.template.spec;
        assert.deepEqual(
          volumes.find(({ name }) => name === "run"),
          { name: "run", emptyDir: { medium: "Memory" } },
        );
        for (const { projected } of volumes) if (projected) assert.equal(projected.defaultMode, 0o440);
        assert.doesNotMatch(JSON.stringify(containers), /secretKeyRef|envFrom/);
        // A variable such as CONSUL_LOCAL_CONFIG could weaken the configuration.
        const known = `AGENT_NAME CLIENT_RULES CONSUL_HTTP_TOKEN_FILE DATACENTER DOMAIN LOGIN_SELECTOR MAX_TOKEN_TTL METADATA
          METRICS_RULES NAME NAMESPACE NODE_NAME POD_IP POD_NAME SECRETS SERVER_NAME SERVER_PODS SERVERS_URL SERVICE_DOMAIN`;
        assertOnly(
          containers.flatMap(({ env }) => env.map(({ name }) => name)),
          known,
        );
      }
    });
  }

  it("each agent of the chart starts with the gossip key, its own token only, and plain HTTP on loopback", async () => {
    const manifests = await render(agentOptions);
    const tokens = { server: "initial_management", replica: "", client: "agent" };
    for (const [component, token] of Object.entries(tokens)) {
      const name = `consul-${component}`;
      const workload = find(manifests, component === "client" ? "DaemonSet" : "StatefulSet", name);
      const { flags, config } = await startAgent(workload, find(manifests, "ConfigMap", name));
      assert.match(flags, /^agent -config-file=run\/pod.hcl( -config-file=config\/\w+\.json){2,3}$/);
      const expected = `encrypt = "gossip" node_name = "pod-0" node_meta { k8s-node = "node" } bind_addr = "192.0.2.1"
        addresses { http = "127.0.0.1" https = "127.0.0.1 192.0.2.1" dns = "127.0.0.1 192.0.2.1" }
        acl { tokens { ${token && `${token} = "${token}"`} } }`;
      assert.equal(config, expected.replace(/\s+/g, " ").trim());
    }
  });

  it("an agent of the chart does not start with an empty gossip key or token", async () => {
    const manifests = await render(agentOptions);
    for (const [kind, name, secret] of [
      ["StatefulSet", "consul-server", "gossip"],
      ["StatefulSet", "consul-server", "initial_management"],
      ["DaemonSet", "consul-client", "agent"],
    ] as const) {
      const started = startAgent(find(manifests, kind, name), find(manifests, "ConfigMap", name), secret);
      await assert.rejects(started, new RegExp(`${secret} is empty`));
    }
  });

  it("each Pod of the chart gets only the Secrets that it needs, and none the key of the CA", async () => {
    const pods = workloads(await render(agentOptions));
    const secretsOf = ({ spec }: Manifest) => JSON.stringify(spec.template.spec.volumes).match(/(?<="name":"consul-)[\w-]+/g);
    assert.deepEqual(
      byName(pods, (pod) => [...new Set(secretsOf(pod)?.slice(1))].sort().join(" ")),
      {
        "consul-server": "ca gossip management-token server-certificate",
        "consul-replica": "ca gossip server-certificate",
        "consul-client": "ca client-certificate client-token gossip",
        "consul-acl-setup": "ca client-token management-token",
        "consul-secrets": "",
      },
    );
  });

  it("no script or PodMonitor of the chart skips the verification of a certificate", async () => {
    const manifests = ofKind(await render(allOptions), /^ConfigMap$|^PodMonitor$/);
    assert.doesNotMatch(JSON.stringify(manifests), /insecure|skip.?verify|SSL_VERIFY|TLS_REJECT|\s-[a-z]*k[a-z]?\s/i);
  });

  it("the chart's tokens and logins get only the permissions that their options need", async () => {
    const [job] = ofKind(await render(allOptions), /^Job$/).filter(({ metadata }) => metadata.name.includes("acl-setup"));
    const { env } = job?.spec.template.spec.containers[0] ?? assert.fail();
    assert.deepEqual(
      env.filter(({ name }) => /RULES|SELECTOR/.test(name)).map(({ value }) => value),
      [
        'node_prefix "consul-client-" { policy = "write" }\nservice_prefix "" { policy = "read" }\n',
        'agent_prefix "consul-" { policy = "read" }\nservice_prefix "" { policy = "read" }\n',
        'serviceaccount.namespace matches "^(shop)$" and serviceaccount.name not matches "(?i)^(default|consul)$"',
      ],
    );
  });

  it("the chart renders an Ingress without TLS if ingress.allowWithoutTLS is set", async () => {
    const objects = await render("ingress.enabled=true,ingress.hosts={ui.example},ingress.allowWithoutTLS=true");
    const specs = ofKind(objects, /^Ingress$/).map(({ spec }) => Object.keys(spec));
    assert.deepEqual(specs, [["rules"]]);
  });

  it("by default the chart exposes nothing outside of Kubernetes, and no Service has plain HTTP", async () => {
    const exposed = async (values: string) =>
      byName(ofKind(await render(values), /^Service$|^Ingress$/).toReversed(), ({ spec }) =>
        [spec["type"] ?? "ClusterIP", ...(spec.ports ?? []).map(({ port }) => port)].join(" "),
      );
    assert.deepEqual(ofKind(await render(), /^Ingress$/), []);
    for (const { spec } of ofKind(await render(allOptions), /^Service$/))
      assertOnly(Object.keys(spec), "clusterIP internalTrafficPolicy ports publishNotReadyAddresses selector type");
    const always = { consul: "ClusterIP 8501", "consul-server": "ClusterIP 8300 8301" };
    assert.deepEqual(await exposed(""), always);
    const dns = { "consul-dns": "ClusterIP 53 53", "consul-dns-fallback": "ClusterIP 53 53" };
    assert.deepEqual(await exposed(allOptions), { ...always, ...dns, "consul-client": "ClusterIP 8501" });
  });

  it("the chart's NetworkPolicy admits the release's Pods and the listed peers, each to their ports", async () => {
    const own = { matchLabels: { "app.kubernetes.io/name": "proconsul", "app.kubernetes.io/instance": "consul" } };
    const both = (port: number) => ["TCP", "UDP"].map((protocol) => ({ port, protocol }));
    assert.deepEqual(find(await render(allOptions), "NetworkPolicy", "consul").spec, {
      podSelector: own,
      policyTypes: ["Ingress"],
      ingress: [
        { from: [{ podSelector: own }], ports: [{ port: 8300, protocol: "TCP" }, ...both(8301), ...both(8302)] },
        { from: [{ podSelector: own }, { ipBlock: { cidr: "192.0.2.0/24" } }], ports: [{ port: 8501, protocol: "TCP" }] },
        { from: [{ namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "kube-system" } } }], ports: both(8600) },
      ],
    });
  });

  it("the chart's roles have exactly the rules that its options need, and each belongs to one account", async () => {
    const grants = async (values: string) => {
      const manifests = await render(values);
      return ofKind(manifests, /Binding$/).map(({ kind, metadata, roleRef, subjects = [] }) => [
        `${kind} in ${metadata.namespace ?? "all"} for ${subjects.map((one) => `${one["kind"]} ${one["namespace"]}/${one["name"]}`)}`,
        find(manifests, roleRef?.kind as string, roleRef?.name as string).rules,
      ]);
    };
    const rule = (group: string, resource: string, verbs: string, names?: readonly string[]) => ({
      ...{ apiGroups: [group], resources: [resource], verbs: verbs.split(" ") },
      ...(names && { resourceNames: names.map((name) => `consul-${name}`) }),
    });
    const servers = Array.from({ length: 7 }, (_, at) => `server-${at}`);
    const toMake = (...secrets: readonly string[]) => [
      "RoleBinding in ns for ServiceAccount ns/consul-secrets",
      [rule("", "secrets", "get create patch", secrets), rule("", "pods", "get", servers)],
    ];
    const secrets = ["ca-key", "ca", "gossip", "management-token", "server-certificate"];
    const toSync = [rule("", "services", "list watch"), rule("discovery.k8s.io", "endpointslices", "list watch")];
    const toReview = [rule("authentication.k8s.io", "tokenreviews", "create"), rule("", "serviceaccounts", "get")];
    assert.deepEqual(await grants(""), [toMake(...secrets)]);
    assert.deepEqual(await grants(allOptions), [
      ["ClusterRoleBinding in all for ServiceAccount ns/consul-server", toSync],
      ["ClusterRoleBinding in all for ServiceAccount ns/consul-auth-method", toReview],
      toMake(...secrets, "client-certificate", "client-token", "metrics-token"),
    ]);
    const supplied = "secrets.gossip=a,secrets.ca=a,secrets.serverCertificate=a";
    assert.deepEqual(await grants(supplied), [toMake("management-token")]);
    assert.deepEqual(await grants(`${supplied},secrets.managementToken=a,sync.enabled=true,sync.watchNamespaces={shop}`), [
      ["RoleBinding in shop for ServiceAccount ns/consul-server", toSync],
    ]);
    assert.deepEqual(await grants(external), []);
  });

  it("only the chart's Job for Secrets, and voters that sync, get a token for Kubernetes", async () => {
    const accounts = async (values: string) => {
      const pods = workloads(await render(values)).filter(
        ({ spec }) => spec.template.spec["automountServiceAccountToken"] !== false,
      );
      return byName(pods, ({ spec }) => spec.template.spec["serviceAccountName"]);
    };
    assert.deepEqual(await accounts(agentOptions), { "consul-secrets": "consul-secrets" });
    assert.deepEqual(await accounts(allOptions), { "consul-secrets": "consul-secrets", "consul-server": "consul-server" });
  });

  it("the chart's disruption budgets let one voter and one read replica be away", async () => {
    for (const replicas of [3, 5, 7]) {
      const manifests = await render(`server.replicas=${replicas},readReplicas=2`);
      for (const name of ["consul-server", "consul-replica"]) {
        const { selector } = find(manifests, "StatefulSet", name).spec;
        assert.deepEqual(find(manifests, "PodDisruptionBudget", name).spec, { maxUnavailable: 1, selector });
      }
    }
  });

  it("client agents for external servers verify those, and keep ACLs and the gossip key", async () => {
    for (const values of [external, `${external},secrets.clientCertificate=a`]) {
      const manifests = await render(values);
      const { tls, acl, retry_join, auto_encrypt } = configOf(manifests, "client");
      assert.deepEqual([tls.defaults.verify_outgoing, tls.internal_rpc.verify_server_hostname, acl.enabled], [true, true, true]);
      assert.deepEqual([retry_join, auto_encrypt?.tls], [["a.example"], values === external || undefined]);
      assert.ok(secretFiles(find(manifests, "DaemonSet", "consul-client")).includes("gossip"));
      assert.deepEqual(
        manifests.map(({ kind }) => kind),
        ["ConfigMap", "Service", "DaemonSet"],
      );
    }
  });

  it("each Service of the chart is excluded from the sync", async () => {
    const services = ofKind(await render(`${allOptions},service.annotations.a=b`), /^Service$/);
    const excluded = services.map(({ metadata }) => metadata.annotations?.["consul.hashicorp.com/service-sync"]);
    assert.deepEqual(excluded, Array(5).fill("false"));
  });

  it("sync.bareNameNamespaces reaches the servers' configuration unless it is empty", async () => {
    const bareNames = async (values: string) =>
      configOf(await render(`sync.enabled=true,${values}`), "server").kubernetes_sync.bare_name_namespaces;
    assert.deepEqual([await bareNames("sync.bareNameNamespaces={shop}"), await bareNames("")], [["shop"], undefined]);
  });

  it("the chart's labels and annotations reach their objects and Pods, and no selector", async () => {
    const manifests = await render(`${allOptions},commonLabels.team=a,commonAnnotations.owner=a,server.podLabels.tier=server,\
client.podLabels.tier=client,server.podAnnotations.note=server,client.podAnnotations.note=client,service.annotations.own=service,\
ingress.annotations.own=ingress,server.serviceAccountAnnotations.own=account,prometheus.labels.release=b`);
    for (const { kind, metadata, spec } of manifests) {
      assert.deepEqual([metadata.labels["team"], metadata.annotations?.["owner"]], ["a", "a"], `${kind} ${metadata.name}`);
      assert.doesNotMatch(
        JSON.stringify([spec?.["selector"], spec?.["podSelector"], spec?.["volumeClaimTemplates"]]),
        /team|tier/,
      );
    }
    const ofPod = ({ metadata: { labels, annotations } }: Pod) =>
      [labels["team"], labels["tier"], annotations?.["note"]].join(" ").trim();
    assert.deepEqual(
      byName(workloads(manifests), ({ spec }) => ofPod(spec.template)),
      {
        ...{ "consul-server": "a server server", "consul-replica": "a server server", "consul-client": "a client client" },
        ...{ "consul-acl-setup": "a", "consul-secrets": "a" },
      },
    );
    const own = manifests.flatMap(({ kind, metadata }) => {
      const value = metadata.annotations?.["own"] ?? metadata.labels["release"];
      return value === undefined ? [] : `${kind} ${value}`;
    });
    assert.deepEqual(own, ["ServiceAccount account", "Service service", "Ingress ingress", "PodMonitor b", "PrometheusRule b"]);
  });

  it("the guide's values for OpenShift leave out the user and the groups, also in the values of a parent chart", async () => {
    const values = new Page("docs/guides/kubernetes.md").take("openShift:");
    // With any --set for the dependency, Helm would treat the parent's values differently.
    const parent = createParent([{}], `proconsul:\n  client: { enabled: true }\n  ${values}`);
    assert.deepEqual(
      workloads(await render("", parent)).map(({ spec }) => Object.keys(spec.template.spec["securityContext"] as object)),
      Array(4).fill(["fsGroupChangePolicy", "runAsNonRoot", "seccompProfile"]),
    );
  });

  it("the chart's security contexts take further fields, and lose those that are null", async () => {
    const parent = createParent([{}], "proconsul: { podSecurityContext: { fsGroup: null, sysctls: null } }");
    for (const { spec } of workloads(await render("proconsul.containerSecurityContext.runAsNonRoot=true", parent))) {
      assert.doesNotMatch(JSON.stringify(spec.template.spec["securityContext"]), /"fsGroup"|sysctls/);
      assert.ok("runAsNonRoot" in (spec.template.spec.containers[0]?.securityContext ?? {}));
    }
  });

  it("the chart hides dollar signs in the annotations of its Secrets from the kubelet", async () => {
    assert.match(JSON.stringify(ofKind(await render("commonAnnotations.a=$(NAME)"), /^Job$/)), /"\$\$\(NAME\)/);
  });

  it("the chart is a conditional dependency under an alias, beside global values", async () => {
    const parent = createParent([{ alias: "discovery", condition: "discovery.enabled" }], "global: { region: east }");
    const names = async (manifests: Promise<Manifest[]>) => Object.keys(byName(await manifests, () => 0));
    assert.deepEqual(await names(render("discovery.enabled=true", parent)), await names(render()));
    assert.deepEqual(await render("discovery.enabled=false", parent), []);
  });

  it("two dependencies on the chart with different nameOverride share no name and no selector", async () => {
    const parent = createParent([{ alias: "a" }, { alias: "b" }], "{ a: { nameOverride: east }, b: { nameOverride: west } }");
    const manifests = await render("", parent);
    assert.equal(new Set(manifests.map(({ kind, metadata }) => `${kind} ${metadata.name}`)).size, 2 * (await render()).length);
    const [east, west] = ["east", "west"].map((name) => find(manifests, "Service", `consul-${name}`).spec["selector"]);
    assert.notDeepEqual(east, west);
  });

  for (const [values, message] of [
    ["server.replicas=2", /'\/server\/replicas': value must be one of 1, 3, 5, 7/],
    ["server.replica=3", /'\/server': additional properties 'replica' not allowed/],
    ["server.storage.size=10GB", /'\/server\/storage\/size': '10GB' does not match/],
    ["server.resources.limits.memory=null", /missing property 'memory'/],
    ["dns.enabled=yes", /'\/dns\/enabled': got string, want boolean/],
    ["enabled=false", /Add `condition: NAME.enabled`/],
    ["snapshots.enabled=true", /Set either snapshots.claim or snapshots.s3.url/],
    ["restore.file=a.snap", /restore.claim together with restore.file/],
    ["authMethod.enabled=true", /needs authMethod.namespaces/],
    ["server.config.bootstrap_expect=1", /Remove server.config.bootstrap_expect/],
    ["client.config.datacenter=east", /Remove client.config.datacenter/],
    ["secrets.ca=own", /Set secrets.ca and secrets.serverCertificate together/],
    ["sync.namespaces={a},sync.watchNamespaces={b}", /sync.namespaces has "a".*Add it to sync.watchNamespaces/],
    ["sync.bareNameNamespaces={a},sync.watchNamespaces={b}", /sync.bareNameNamespaces has "a"/],
    ["server.podLabels.proconsul/agent=a", /Remove proconsul\/agent from server.podLabels/],
    ["service.annotations.consul\\.hashicorp\\.com/service-sync=yes", /own Services are never synced/],
    ["client.extraEnv[0].name=POD_IP", /Remove POD_IP from client.extraEnv/],
    ["server.extraVolumes[0].name=data", /"data" in server.extraVolumes is taken/],
    ["server.extraVolumeMounts[0].name=a", /Add it to server.extraVolumes/],
    ["service.loadBalancerSourceRanges={192.0.2.0/24}", /needs service.type: LoadBalancer/],
    ["ingress.enabled=true", /needs ingress.hosts/],
    ["ingress.enabled=true,ingress.hosts={ui.example}", /needs ingress.tls.*set ingress.allowWithoutTLS/],
    ["networkPolicy.enabled=true,service.type=NodePort", /Add them to networkPolicy.apiFrom/],
    ["networkPolicy.enabled=true,dns.enabled=true,networkPolicy.dnsFrom=null", /to networkPolicy.dnsFrom/],
    ["externalServers.hosts={a}", /set server.enabled to false/],
    ["externalServers.tls=false", /set server.enabled to false/],
    ["server.enabled=false", /needs client.enabled, and .* externalServers.hosts/],
    [withoutServers, /External servers need secrets.clientToken/],
    [`${external},externalServers.acls=false`, /secrets.clientToken has no effect/],
    [`${external},externalServers.tls=false`, /set secrets.ca and secrets.clientCertificate together/],
    [`${external},sync.enabled=true`, /sync.enabled needs the chart's own servers/],
    [`${external},networkPolicy.enabled=true`, /to networkPolicy.agentsFrom/],
  ] as const)
    it(`the chart refuses ${values.replace(external, "external servers")}, and names the value`, () =>
      assert.rejects(render(values), message));
});
