/** Our agents and real ones, with every check of TLS switched on. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { testAuthority } from "../support/certificates.ts";
import { assert, describe, it } from "../support/harness.ts";
import { findNewestConsul } from "../support/peer.ts";
import { consulPath, RunningAgent, run, temporaryFolder } from "../support/program.ts";
import { tlsFiles, verifyAll } from "../support/tls-files.ts";
import { freePort } from "./peers.ts";

const found = findNewestConsul();
const real = "path" in found ? found.path : "";
const skip = "missing" in found ? found.missing : false;
if (skip !== false) console.log(`SKIPPED: ${skip}`);

const pairs = [
  ["a Consul client of a Proconsul server", { server: consulPath, client: real }],
  ["a Proconsul client of a Consul server", { server: real, client: consulPath }],
] as const;

describe("TLS with Consul", { skip, concurrency: true }, () => {
  for (const [name, programs] of pairs)
    it(`${name} forwards KV writes and snapshots with full TLS verification`, async (test) => {
      const folder = temporaryFolder();
      const authority = await testAuthority();
      const https = await freePort();
      const start = async (role: "server" | "client", args: readonly string[], ready: RegExp): Promise<RunningAgent> => {
        const file = join(folder, `${role}.json`);
        writeFileSync(file, JSON.stringify({ ...verifyAll, ...(await tlsFiles(folder, authority, { role })) }));
        const common = [`-node=${role}`, "-bind=127.0.0.1", `-config-file=${file}`, `-data-dir=${join(folder, role)}`];
        const agent = await RunningAgent.start({ command: programs[role], args: [...common, ...args], ready });
        test.after(() => agent.stop());
        return agent;
      };
      const server = await start("server", ["-server", "-bootstrap"], /New leader elected/);
      await start("client", [`-join=127.0.0.1:${server.ports.serfLan}`, `-https-port=${https}`], /adding server/);
      const cli = await tlsFiles(folder, authority, { role: "cli" });
      const env = {
        CONSUL_HTTP_ADDR: `https://127.0.0.1:${https}`,
        CONSUL_CACERT: cli.ca_file,
        CONSUL_CLIENT_CERT: cli.cert_file,
        CONSUL_CLIENT_KEY: cli.key_file,
      };
      for (const line of ["kv put a sealed", "snapshot save saved.snap", "snapshot restore saved.snap"]) {
        const { code, stderr } = await run(programs.server, line.split(" "), { env, cwd: folder });
        assert.equal(code, 0, `${line}: ${stderr}\n${server.output}`);
      }
      assert.equal((await server.request("GET", "/v1/kv/a?raw")).body, "sealed");
    });
});
