/** `auto_encrypt` between the real Consul and Proconsul, in both directions. */
import { certificates } from "../../adapters/ports/portable/crypto/certificates.ts";
import { autoEncryptConfigs } from "../support/auto-encrypt.ts";
import { assert, describe, it } from "../support/harness.ts";
import { findNewestConsul } from "../support/peer.ts";
import { ownPortRange } from "../support/port-range.ts";
import { consulPath, RunningAgent, temporaryFolder } from "../support/program.ts";

const peer = findNewestConsul();
const realPath = "path" in peer ? peer.path : "";

describe("auto_encrypt", { skip: "missing" in peer && peer.missing }, () => {
  for (const [title, serverPath, clientPath, subnet] of [
    ["auto_encrypt gives a Consul client its certificate from a Proconsul server", consulPath, realPath, 1],
    ["auto_encrypt gives a Proconsul client its certificate from a Consul server", realPath, consulPath, 2],
  ] as const)
    it(title, async () => {
      const configs = await autoEncryptConfigs();
      const { network } = await ownPortRange();
      const start = (command: string, host: number, config: object, mode: string) => {
        const args = [mode, `-config-file=${configs.file(`${host}.json`, JSON.stringify(config))}`];
        return RunningAgent.start({ command, args, address: `${network}.${subnet}.${host}`, ready: /Synced node info/ });
      };
      const server = await start(serverPath, 1, configs.server, "-dev");
      const client = await start(
        clientPath,
        2,
        { ...configs.client, retry_join: [server.address] },
        `-data-dir=${temporaryFolder()}`,
      );
      try {
        assert.match(client.output, /automatically upgraded to TLS/);
        await client.retryConsul(["kv", "put", "a", "through TLS"]);
        assert.equal((await server.request("GET", "/v1/kv/a?raw")).body, "through TLS");
        const Config = { PrivateKey: (await certificates.createKeys()).privateKey };
        const rotated = await client.request(
          "PUT",
          "/v1/connect/ca/configuration",
          JSON.stringify({ Provider: "consul", Config }),
        );
        assert.equal(rotated.status, 200, rotated.body);
        const { body } = await client.request("GET", "/v1/connect/ca/roots?pem=true");
        assert.equal(body.match(/BEGIN CERTIFICATE/g)?.length, 3);
        // A snapshot takes a new connection.
        if (clientPath === realPath) assert.equal((await client.request("GET", "/v1/snapshot")).status, 200);
      } finally {
        await Promise.all([client.stop(), server.stop()]);
      }
    });
});
