/** `consul tls ca create`: makes the CA that signs the certificates of agents. */
import {
  authorityDays,
  certificateFlags,
  createAgentAuthority,
  findExistingFile,
  requireCertificatesPort,
  requireDnsNames,
  saveCredential,
  validityOf,
} from "../certificate-files.ts";
import { CommandError, defineCommand } from "../command.ts";
import { listFlag, switchFlag, textFlag } from "../flags.ts";

export const command = defineCommand({
  usage: "consul tls ca create [options]",
  description: `
Writes DOMAIN-agent-ca.pem and DOMAIN-agent-ca-key.pem into the working directory. Every agent needs the first file. No agent
needs the key: keep it in a safe place. Existing files are never replaced.`,
  examples: [{ purpose: "Create a CA", line: "consul tls ca create" }],
  flags: {
    "cluster-id": textFlag("Add the URI spiffe://ID.DOMAIN, as in a root certificate of the service mesh.", "id"),
    "common-name": textFlag('The name of the CA. Default: "Consul Agent CA" and its serial number.', "name"),
    days: { kind: "int", initial: authorityDays, help: "Number of days that the CA is valid." },
    domain: certificateFlags.domain,
    "name-constraint": switchFlag(
      "Restrict the CA to signing certificates for names in -domain, and for localhost. Names cannot be added later.",
    ),
    "additional-name-constraint": listFlag("One more domain for -name-constraint.", "name"),
  },
  async run(call) {
    const { context, flags } = call;
    const { domain, "additional-name-constraint": additional, "common-name": commonName } = flags;
    const clusterIds = flags["cluster-id"] === "" ? [] : [flags["cluster-id"]];
    requireDnsNames({ domain: [domain], "additional-name-constraint": additional, "cluster-id": clusterIds });
    const uris = clusterIds.map((id) => `spiffe://${id}.${domain}`.toLowerCase());
    const stem = `${domain}-agent-ca`;
    const taken = await findExistingFile(context, stem);
    if (taken !== undefined) throw new CommandError(`${taken} already exists.`);
    const permittedDomains = flags["name-constraint"] ? [...additional, domain, "localhost"] : [];
    const ports = { certificates: requireCertificatesPort(context), crypto: context.crypto };
    await saveCredential(
      context,
      stem,
      await createAgentAuthority(ports, { ...validityOf(context, flags.days), permittedDomains, commonName, uris }),
    );
    return 0;
  },
});
