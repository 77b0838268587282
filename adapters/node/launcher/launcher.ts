/**
 * The second half of dist/consul.cjs, after launcher.sh. It loads the program for the runtime that
 * has been started.
 */
const { CONSUL_EXTRA_CA_CERTS: extraCertificates } = process.env;
delete process.env["CONSUL_EXTRA_CA_CERTS"];
if (extraCertificates) process.env["NODE_EXTRA_CA_CERTS"] = extraCertificates;

const runtime = "Deno" in globalThis ? "deno" : "Bun" in globalThis ? "bun" : "node";
void import(`./consul-${runtime}.mjs`);
