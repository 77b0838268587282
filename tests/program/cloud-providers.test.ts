/** The built program finds machines in local stand-ins for clouds. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { ec2, imds } from "../plugins/auto-join/cloud/aws.ts";
import { type Api, guarded, serving, validToken } from "../plugins/auto-join/cloud/cloud.ts";
import { kubeconfig, pem, pod, serverTls } from "../plugins/auto-join/cloud/k8s.ts";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, RunningAgent, run, temporaryFolder } from "../support/program.ts";

describe("cloud providers in the program", () => {
  it("`consul discover` reaches EC2 through HTTP_PROXY, and the instance metadata service directly", async () => {
    // Loopback never goes through a proxy. 0.0.0.0 would, and also leads to this machine.
    const discoverVia = (proxy: number) => (metadata: number) =>
      run(consulPath, ["discover", "provider=aws tag_key=role tag_value=server endpoint=http://ec2.example"], {
        env: {
          ...Object.fromEntries(
            Object.keys(process.env).flatMap((name) => (/^(AWS|ECS)_|_proxy$/i.test(name) ? [[name, ""]] : [])),
          ),
          AWS_CONFIG_FILE: "none",
          AWS_SHARED_CREDENTIALS_FILE: "none",
          AWS_EC2_METADATA_SERVICE_ENDPOINT: `http://0.0.0.0:${metadata}`,
          HTTP_PROXY: `http://127.0.0.1:${proxy}`,
        },
      });
    const { stdout, stderr } = await serving(ec2, (proxy) => serving(imds(2), discoverVia(proxy)));
    assert.deepEqual({ stdout, stderr }, { stdout: "10.0.0.1\n10.0.0.2\n10.0.0.3\n", stderr: "" });
  });

  it("-retry-join with provider=k8s joins a pod once the expired token in the kubeconfig is replaced", async (test) => {
    const first = await RunningAgent.start();
    test.after(() => first.stop());
    const api: Api = () => Response.json({ items: [pod("127.0.0.1", { port: String(first.ports.serfLan) })] });
    const act = async (port: number) => {
      const folder = temporaryFolder();
      const path = join(folder, "kubeconfig");
      const cluster = { server: `https://127.0.0.1:${port}`, "certificate-authority-data": btoa(pem("ca")) };
      writeFileSync(path, kubeconfig(cluster, { token: "expired" }));
      const second = await RunningAgent.start({
        ready: /provider=k8s: .* status 401/,
        args: [
          "-bind=127.0.0.1",
          "-node=second",
          `-data-dir=${folder}/data`,
          `-retry-join=provider=k8s kubeconfig=${path}`,
          "-retry-interval=1s",
        ],
      });
      test.after(() => second.stop());
      writeFileSync(path, kubeconfig(cluster, { token: validToken }));
      await first.said(/EventMemberJoin: second/);
      assert.doesNotMatch(second.output, new RegExp(validToken));
    };
    await serving(guarded({}, api), act, serverTls);
  });
});
