/** Starts agents with TLS, gossip encryption and ACLs, each on a loopback address of its own. */

import { execFileSync } from "node:child_process";
import { randomBytes, randomInt } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import type { AddressInfo, Server } from "node:net";
import { join } from "node:path";
import type { TlsOptions } from "../../../../core/ports/streams.ts";
import { RunningAgent, temporaryFolder } from "../../../support/program.ts";
import { call, managementToken } from "./http.ts";
import { waitFor } from "./pace.ts";

export class Site {
  readonly #command: string;
  readonly #folder = temporaryFolder();
  readonly #subnet = `127.${20 + (process.pid % 200)}.${randomInt(250)}`;
  readonly gossipKey: string = randomBytes(32).toString("base64");

  constructor(command: string) {
    this.#command = command;
    for (const args of ["ca create", "cert create -server", "cert create -client"])
      execFileSync(command, ["tls", ...args.split(" ")], { cwd: this.#folder, stdio: "pipe" });
  }

  addressOf(host: number): string {
    return `${this.#subnet}.${host}`;
  }

  /** What a client agent needs to connect to a server. */
  clientTls(): TlsOptions {
    const read = (name: string): string => readFileSync(join(this.#folder, `${name}.pem`), "utf8");
    return {
      caPem: [read("consul-agent-ca")],
      certificatePem: read("dc1-client-consul-0"),
      keyPem: read("dc1-client-consul-0-key"),
      serverName: "server.dc1.consul",
      verifyPeer: true,
    };
  }

  start(host: number, role: "server" | "client", settings: object): Promise<RunningAgent> {
    const name = `${role[0]}${host}`;
    const tokens = { agent: managementToken, ...(role === "server" && { master: managementToken }) };
    const config = {
      node_name: name,
      server: role === "server",
      data_dir: join(this.#folder, name),
      encrypt: this.gossipKey,
      enable_debug: true,
      disable_update_check: true,
      ca_file: "consul-agent-ca.pem",
      cert_file: `dc1-${role}-consul-0.pem`,
      key_file: `dc1-${role}-consul-0-key.pem`,
      verify_incoming_rpc: true,
      verify_outgoing: true,
      verify_server_hostname: true,
      primary_datacenter: "dc1",
      retry_interval: "1s",
      limits: { http_max_conns_per_client: 15_000 },
      acl: { enabled: true, default_policy: "deny", tokens },
      ...settings,
    };
    writeFileSync(join(this.#folder, `${this.addressOf(host)}.json`), JSON.stringify(config));
    return this.run(this.addressOf(host));
  }

  /** Runs the agent that is configured for this address, with the data that it has. */
  run(address: string, command = this.#command): Promise<RunningAgent> {
    const args = [`-config-file=${address}.json`];
    return RunningAgent.start({ command, cwd: this.#folder, args, address, ready: /Consul agent running!/ });
  }

  /** Starts one server and one client agent. Resolves when the client agent accepts writes. */
  async pair(settings: object = {}): Promise<{ readonly server: RunningAgent; readonly client: RunningAgent }> {
    const [server, client] = await Promise.all([
      this.start(1, "server", { bootstrap_expect: 1, ...settings }),
      this.start(2, "client", { retry_join: [this.addressOf(1)], ...settings }),
    ]);
    await serves(client);
    return { server, client };
  }
}

export function serves(agent: RunningAgent): Promise<void> {
  const writes = async () => (await call(agent, "PUT", "/v1/kv/ready", { body: 1, silenceMax: 3000 })).status === 200;
  return waitFor(`${agent.address} to accept a write`, writes);
}

/** Lets an application listen on a free port, and returns the port. */
export async function listen(application: Server, host: string): Promise<number> {
  await once(application.listen({ host, port: 0, backlog: 4096 }), "listening");
  return (application.address() as AddressInfo).port;
}
