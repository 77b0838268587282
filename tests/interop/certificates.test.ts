/** The files of `consul tls` beside the real Consul's, as OpenSSL reads them. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { findNewestConsul } from "../support/peer.ts";
import { consulPath, missingProgram, run, temporaryFolder } from "../support/program.ts";

const peer = findNewestConsul();
const realPath = "path" in peer ? peer.path : "";
const skip = "missing" in peer ? peer.missing : missingProgram("openssl", "openssl");

const lines = [
  "ca create",
  "ca create",
  "ca create -domain=example.org -name-constraint -additional-name-constraint=ui.x -days=10",
  "cert create -server",
  "cert create -server -node=s1 -additional-dnsname=*.foo.example -additional-ipaddress=fd00::1 -days=30",
  "cert create -client -dc=dc2 -domain=example.org -additional-ipaddress=10.0.0.1 -additional-dnsname=",
  "cert create -cli -additional-dnsname=ignored",
  "cert create -client -node=x",
  "cert create -client -server",
  "cert create -client -domain=zz",
];

async function succeed(program: string, line: string, cwd: string): Promise<string> {
  const { code, stdout, stderr } = await run(program, line.split(" "), { cwd });
  assert.equal(code, 0, `${line}: ${stdout}${stderr}`);
  return stdout;
}

/** Everything in a file that is not random. */
async function formOf(cwd: string, file: string): Promise<string> {
  if (file.endsWith("-key.pem")) return readFileSync(join(cwd, file), "utf8").replace(/^[\w+/=]+$/gm, (line) => `${line.length}`);
  return (await succeed("openssl", `x509 -in ${file} -noout -text -certopt no_serial,no_sigdump`, cwd))
    .replace(
      /Not Before: (.*)\s+Not After : (.*)/,
      (_, from, to) => `${Math.round((Date.parse(to) - Date.parse(from)) / 3_600_000)} h`,
    )
    .replace(/([0-9a-f]{2}:){4,}[0-9a-f]*/gi, (bytes) => `${bytes.length} digits`)
    .replace(/Agent CA \d+/g, "Agent CA N");
}

async function transcriptOf(program: string) {
  const cwd = temporaryFolder();
  const said = [];
  for (const line of lines) said.push({ line, ...(await run(program, ["tls", ...line.split(" ")], { cwd })) });
  const files = await Promise.all(readdirSync(cwd).map(async (file) => [file, await formOf(cwd, file)]));
  return { said, files: Object.fromEntries(files) };
}

describe("consul tls", { skip }, () => {
  it("`consul tls` prints the same output and writes the same kinds of certificates as Consul's CLI", async () => {
    const [own, real] = await Promise.all([transcriptOf(consulPath), transcriptOf(realPath)]);
    assert.equal(Object.keys(real.files).length, 12);
    assert.deepEqual(own, real);
  });

  const byOpenssl =
    "req -x509 -nodes -subj /O=Größe/CN=own -utf8 -out consul-agent-ca.pem -keyout consul-agent-ca-key.pem -newkey";
  for (const [title, maker, line, signer] of [
    ["`consul tls cert create` signs with a CA that Consul created", realPath, "tls ca create", consulPath],
    ["`consul tls ca create` creates a CA that Consul can sign with", consulPath, "tls ca create -name-constraint", realPath],
    ["`consul tls cert create` signs with an RSA CA", "openssl", `${byOpenssl} rsa:2048`, consulPath],
    ["`consul tls cert create` signs with a P-384 CA", "openssl", `${byOpenssl} ec -pkeyopt ec_paramgen_curve:P-384`, consulPath],
  ] as const)
    it(title, async () => {
      const cwd = temporaryFolder();
      await succeed(maker, line, cwd);
      await succeed(signer, "tls cert create -server", cwd);
      await succeed(
        "openssl",
        "verify -CAfile consul-agent-ca.pem -verify_hostname server.dc1.consul dc1-server-consul-0.pem",
        cwd,
      );
    });
});
