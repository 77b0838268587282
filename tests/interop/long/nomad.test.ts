/** Real Nomad on a cluster with TLS and ACLs, set up by `nomad setup consul`. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../../support/harness.ts";
import { findNomadOrVault } from "../../support/peer.ts";
import { run, temporaryFolder } from "../../support/program.ts";
import { secureCluster } from "../../support/secure-cluster.ts";
import { eventually, startPeer } from "../peers.ts";

const found = findNomadOrVault("nomad");
const nomadPath = "path" in found ? found.path : "";
/** Nomad's tasks and mounts would outlive it. In these namespaces they end with it. */
const apart = ["--pid", "--mount-proc", "--kill-child"];
const skip =
  "missing" in found ? found.missing : spawnSync("unshare", [...apart, "true"]).status !== 0 && "it needs root, and `unshare`";

const agentConfig = (address: string, consul: string, token: string) => `
bind_addr = "${address}"
advertise {
  http = "${address}"
  rpc  = "${address}"
  serf = "${address}"
}
disable_update_check = true
client {
  cpu_total_compute = 1000
  options = { "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean", "driver.allowlist" = "raw_exec" }
}
consul {
  address = "${consul}:8500"
  token   = "${token}"
  service_identity {
    aud = ["consul.io"]
    ttl = "1h"
  }
  task_identity {
    aud = ["consul.io"]
    ttl = "1h"
  }
}`;

/** The task shows its rendered template by copying it to `copy`. */
const job = (copy: string) => `
job "shop" {
  group "shop" {
    network {
      port "http" { static = 18080 }
    }
    service {
      name = "shop"
      port = "http"
    }
    task "copy" {
      driver = "raw_exec"
      consul {}
      config {
        command = "/bin/sh"
        args    = ["-c", "cp local/page ${copy}; exec sleep 600"]
      }
      template {
        destination = "local/page"
        splay       = "0s"
        data        = "{{ key \\"shop/greeting\\" }}{{ range service \\"shop\\" }} at {{ .Port }}{{ end }}"
      }
      resources {
        cpu    = 20
        memory = 32
      }
    }
  }
}`;

describe("Nomad", () => {
  it("Nomad runs a job on Proconsul that registers a service and renders a template from KV and the catalog", {
    skip,
  }, async (test) => {
    const { management, addressOf, start, manage, invite, createToken } = await secureCluster(test, 1);
    const folder = temporaryFolder();
    const client = await start(2, folder, [await invite(), "-node=worker"]);
    const token = await createToken({
      TemplatedPolicies: ["server", "client"].map((role) => ({ TemplateName: `builtin/nomad-${role}` })),
    });
    const url = `http://${addressOf(2)}:4646`;
    const copy = join(folder, "page");
    writeFileSync(join(folder, "nomad.hcl"), agentConfig(addressOf(2), client.address, token));
    writeFileSync(join(folder, "shop.hcl"), job(copy));
    const agent = startPeer("unshare", [...apart, nomadPath, "agent", "-dev", `-config=${folder}/nomad.hcl`]);
    test.after(() => agent.stop());
    const soon = (what: string, holds: () => boolean | Promise<boolean>) =>
      eventually(what, holds, () => `${agent.output().slice(-6000)}\n${client.output.slice(-2000)}`);
    const nomad = async (line: string) => {
      const env = { NOMAD_ADDR: url, CONSUL_HTTP_ADDR: `${client.address}:8500`, CONSUL_HTTP_TOKEN: management };
      const { code, stdout, stderr } = await run(nomadPath, line.split(" "), { cwd: folder, env });
      assert.equal(code, 0, stdout + stderr);
    };
    const instances = async (name: string) => (await manage<unknown[]>("GET", `/v1/health/service/${name}?passing`)).length;
    const shows = (page: string) => soon(page, () => existsSync(copy) && readFileSync(copy, "utf8") === page);
    await soon("Nomad has registered itself", async () => (await instances("nomad-client")) === 1);
    await nomad(`setup consul -y -jwks-url=${url}/.well-known/jwks.json`);
    await manage("PUT", "/v1/kv/shop/greeting", "hello");
    await nomad("job run -detach shop.hcl");
    await shows("hello at 18080");
    await manage("PUT", "/v1/kv/shop/greeting", "goodbye");
    await shows("goodbye at 18080");

    await nomad("job stop -detach shop");
    await soon("the service is gone", async () => (await instances("shop")) === 0);
  });
});
