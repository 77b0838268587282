/** `consul tls init`: makes the files of a cluster with TLS and ACLs, one folder per machine. */

import { parseIp } from "../../../core/formats/go/ip.ts";
import { uuid } from "../../../core/ports/mod.ts";
import { isDnsName } from "../../../core/state/connect/connect.ts";
import {
  type AgentCertificateFields,
  authorityDays,
  certificateFlags,
  createAgentAuthority,
  issueAgentCertificate,
  publicMode,
  requireCertificatesPort,
  requireDnsNames,
  save,
  saveCredential,
  secretMode,
  validityOf,
} from "../certificate-files.ts";
import { type Call, CommandError, defineCommand, orFail, printLine } from "../command.ts";
import { switchFlag } from "../flags.ts";
import { newGossipKey } from "./keygen.ts";

const flags = {
  ...certificateFlags,
  out: { kind: "string", initial: "consul-tls", placeholder: "path", help: "Directory to create. It must not exist yet." },
  "config-dir": {
    kind: "string",
    initial: "/etc/consul.d",
    placeholder: "path",
    help: "Directory that will hold the files on each machine.",
  },
  "no-acl": switchFlag("Leave ACLs off. Every account on every machine then has unrestricted access."),
} as const;
const tokenFile = "management.token";
const recoveryTokenFile = "recovery.token";

export const command = defineCommand({
  usage: "consul tls init [options] [NAME=]ADDRESS...",
  description: `
Creates a CA, a gossip key, and a directory for each server with its certificate and configuration. Two more directories
contain the files for client agents and for the command line.

ACLs are enabled and deny by default. The initial management token is written to management.token. The servers create their
own agent tokens, and those of clients that start with a join code. The file recovery.token contains a token that controls the
agent on each server, even while the cluster has no leader.

ADDRESS is the IP address or host name at which the other agents reach a server. NAME becomes its node name.`,
  examples: [{ purpose: "Prepare a cluster of three", line: "consul tls init s1=10.0.0.1 s2=10.0.0.2 s3=10.0.0.3" }],
  flags,
  flagsAnywhere: true,
  run,
});

export interface Server {
  readonly name: string | undefined;
  readonly address: string;
  readonly isIp: boolean;
  readonly folder: string;
}

type Settings = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

/** Plain HTTP and DNS ask for no certificate, so `client_addr` must open only HTTPS. */
const listeners = `
addresses {
  http = "127.0.0.1"
  dns  = "127.0.0.1"
}
ports {
  https = 8501
}
`;

const aclSettings: Settings = { enabled: true, default_policy: "deny", enable_token_persistence: true };

/**
 * Only servers get these tokens. They hold all secrets in their data directory anyway. Clients
 * share one folder, so a recovery token there would let each of them control the others.
 */
function serverAcl({ management, recovery }: { readonly management: string; readonly recovery: string }): string {
  const tokens = blockOf("tokens", hclOf({ initial_management: management, agent_recovery: recovery }));
  return (
    blockOf("acl", hclOf({ ...aclSettings, issue_agent_tokens: true }) + tokens) +
    "\n# A client with an agent token gets its certificate from the servers.\n" +
    blockOf("auto_encrypt", hclOf({ allow_tls: true }))
  );
}

async function run(call: Call<typeof flags>): Promise<number> {
  const { context, flags } = call;
  const { dc: datacenter, domain, out, "config-dir": home } = flags;
  requireDnsNames({ dc: [datacenter], domain: [domain] });
  if (datacenter.includes(".")) throw new CommandError("-dc: the name of a datacenter has no dots");
  const servers = parseServers(call.args);
  const validity = validityOf(context, flags.days);
  const certificates = requireCertificatesPort(context);
  if ((await context.host.stat(out)) !== undefined)
    throw new CommandError(`${out} already exists. Choose a new directory with -out.`);

  const authorityValidity = validityOf(context, Math.max(authorityDays, flags.days));
  const authority = await createAgentAuthority({ certificates, crypto: context.crypto }, authorityValidity);
  const common: Settings = {
    datacenter,
    domain,
    retry_join: servers.map(({ address }) => (address.includes(":") ? `[${address}]` : address)),
    encrypt: newGossipKey(context),
    verify_incoming: true,
    verify_outgoing: true,
    verify_server_hostname: true,
    ca_file: `${home}/ca.pem`,
  };
  const tokens = flags["no-acl"] ? undefined : { management: uuid(context.crypto), recovery: uuid(context.crypto) };
  const makeFolder = (path: string) => orFail(`Error creating ${path}`, context.host.makeDirectory(path));
  const fill = async (
    folder: string,
    fields: Pick<AgentCertificateFields, "role" | "dnsNames" | "ipAddresses">,
    own?: Settings,
  ) => {
    const { role } = fields;
    const path = `${out}/${folder}`;
    await makeFolder(path);
    await save(context, { path: `${path}/ca.pem`, content: authority.cert, mode: publicMode });
    const issued = await issueAgentCertificate(certificates, authority, {
      ...fields,
      ...validity,
      datacenter,
      domain: domain.replace(/\.$/, ""),
    });
    await saveCredential(context, `${path}/${role}`, issued);
    if (own === undefined) return;
    const settings = { ...own, ...common, cert_file: `${home}/${role}.pem`, key_file: `${home}/${role}-key.pem` };
    await save(context, { path: `${path}/tls.hcl`, content: hclOf(settings) + listeners, mode: secretMode });
    if (tokens === undefined) return;
    const content = role === "server" ? serverAcl(tokens) : blockOf("acl", hclOf(aclSettings));
    await save(context, { path: `${path}/acl.hcl`, content, mode: secretMode });
  };

  await makeFolder(out);
  await saveCredential(context, `${out}/${domain}-agent-ca`, authority);
  if (tokens !== undefined) {
    await save(context, { path: `${out}/${tokenFile}`, content: `${tokens.management}\n`, mode: secretMode });
    await save(context, { path: `${out}/${recoveryTokenFile}`, content: `${tokens.recovery}\n`, mode: secretMode });
  }
  for (const { name, address, isIp, folder } of servers) {
    const own = {
      server: true,
      ui: true,
      bootstrap_expect: servers.length,
      node_name: name,
      advertise_addr: isIp ? address : undefined,
    };
    await fill(folder, { role: "server", ...(isIp ? { ipAddresses: [address] } : { dnsNames: [address] }) }, own);
  }
  await fill("client", { role: "client" }, { server: false });
  await fill("cli", { role: "cli" });
  printLine(context, nextSteps(flags));
  return 0;
}

function nextSteps({ out, domain, days, "config-dir": home, "no-acl": isOpen }: Call<typeof flags>["flags"]): string {
  const withoutAcls = `
Every other machine gets the files of ${out}/client, and starts in the same way.
ACLs are off, so every account on these machines may read and change everything.
`;
  const withAcls = `
Without a token, a request can change nothing, and sees no keys, nodes or services.
The management token has unrestricted access. Give it to commands
on a server, and to the web UI at http://localhost:8500 there:

    export CONSUL_HTTP_TOKEN=SECRET    # the content of ${out}/${tokenFile}
    consul members

Add each other machine with a join code, which brings its keys, its certificate and its token:

    consul invite                      # on a server
    consul agent -join-code=CODE       # on the new machine

DNS needs no token. A service needs one to register, as "token" in its definition:

    consul acl token create -service-identity=web

While there is no leader, a server that has restarted accepts only the token in
${out}/${recoveryTokenFile}. Keep it for consul doctor, info and monitor in an outage.
`;
  return `
Copy the files of each server's directory into ${home} on that server. The agent's user must be
able to read them. Then start each server:

    consul agent -config-dir ${home} -data-dir /var/lib/consul
${home.startsWith("/") ? withPackage(home) : ""}${isOpen ? withoutAcls : withAcls}
Keep ${out}/${domain}-agent-ca-key.pem away from the agents. You need it for
"consul tls renew", which you must run within ${days} days.`;
}

/** `home` must be absolute, or `chown` would give away whatever folder the reader is in. */
function withPackage(home: string): string {
  return `
With the package for servers, use these commands instead:

    chown -R root:consul ${home} && chmod -R u=rwX,g=rX,o= ${home}
    systemctl enable --now --no-block consul
`;
}

export function parseServers(args: readonly string[]): readonly Server[] {
  const folders = new Set(["client", "cli", tokenFile, recoveryTokenFile]);
  const addresses = new Set<string>();
  return args.map((word) => {
    const [, name, address = ""] = /^(?:([^=]*)=)?(.*)$/s.exec(word) ?? [];
    const isIp = parseIp(address) !== undefined;
    // No host name ends in a number, so 10.0.0.256 and 10.0.1 are typos.
    const isHostName = isDnsName(address) && !/(?:^|\.)\d+$/.test(address);
    if (!(isIp || isHostName) || (name !== undefined && !isDnsName(name)))
      throw new CommandError(`"${word}" is not [NAME=]ADDRESS. Give an IP address or a host name, without a port.`);
    const folder = (name ?? address).toLowerCase().replaceAll(":", "_");
    if (folders.has(folder) || addresses.has(address))
      throw new CommandError(`"${word}": each server needs its own name and address, and "client" and "cli" are taken.`);
    folders.add(folder);
    addresses.add(address);
    return { name, address, isIp, folder };
  });
}

export function hclOf(settings: Settings): string {
  return Object.entries(settings)
    .map(([key, value]) => (value === undefined ? "" : `${key} = ${JSON.stringify(value)}\n`))
    .join("");
}

function blockOf(name: string, content: string): string {
  return `${name} {\n${content.replace(/^(?=.)/gm, "  ")}}\n`;
}
