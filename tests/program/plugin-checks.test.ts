/** Checks of a plugin's type in HCL files, and the commands that read those. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, RunningAgent, run, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

const plugin = `export default {
  name: "acme",
  setup({ addCheckType }) {
    const parse = (settings) => {
      if (settings.wrong) throw new Error("wrong must not be set");
      return settings;
    };
    addCheckType({ name: "echo", settings: { parse }, run: (settings) => ({ status: "passing", output: JSON.stringify(settings) }) });
  },
};`;

const service = (settings: string, timing = 'interval = "1s"') =>
  `service { name = "web", check { type = "echo", ${timing}, settings { ${settings} } } }`;

function createFolder() {
  const cwd = temporaryFolder();
  const write = (name: string, text: string) => writeFileSync(join(cwd, name), text, { mode: 0o644 });
  write("acme.mjs", plugin);
  write("plugins.hcl", 'plugins { "./acme.mjs" {} } allow_remote_check_types = ["echo"]');
  return { cwd, write, consul: (...args: string[]) => run(consulPath, args, { cwd }) };
}

function waitForSettings(agent: RunningAgent, expected: object): Promise<string> {
  const readOutput = async () => JSON.parse((await agent.request("GET", "/v1/agent/checks")).body)["service:web"].Output;
  return waitFor(readOutput, (output) => output === JSON.stringify(expected));
}

describe("checks of a plugin's type in files", () => {
  it("`consul validate -load-plugins` checks the types and settings of checks", async () => {
    const { write, consul } = createFolder();
    write("agent.hcl", 'data_dir = "data", bind_addr = "127.0.0.1"');
    const validate = (definition: string, ...files: string[]) => {
      write("web.hcl", definition);
      return consul("validate", "-load-plugins", "agent.hcl", "web.hcl", ...files);
    };

    assert.equal((await validate(service(""), "plugins.hcl")).stdout, "Configuration is valid!\n");
    assert.match((await validate(service("wrong = true"), "plugins.hcl")).stderr, /"service:web".*wrong must not be set/);
    assert.match((await validate(service("", 'timeout = "1s"'), "plugins.hcl")).stderr, /Interval must be > 0/);
    assert.match((await validate(service(""))).stderr, /check type "echo" \(known types: none\)/);
  });

  it("`consul services register` passes the blocks in settings as objects, and lists as lists", async (test) => {
    const { cwd, write, consul } = createFolder();
    const agent = await RunningAgent.start({ cwd, args: ["-dev", "-config-file=plugins.hcl"] });
    test.after(() => agent.stop());

    write("web.hcl", service('useTls = false, hosts = ["a"], rules = [{ n = 1 }], tls { n = 0 }, db "main" { n = 2 }'));
    const { code, stderr } = await consul("services", "register", `-http-addr=127.0.0.1:${agent.ports.http}`, "web.hcl");
    assert.equal(code, 0, stderr);
    await waitForSettings(agent, { useTls: false, hosts: ["a"], rules: [{ n: 1 }], tls: { n: 0 }, db: { main: { n: 2 } } });
  });

  it("a reload applies new settings of a check, and refuses wrong ones", async (test) => {
    const { cwd, write } = createFolder();
    write("web.hcl", service("n = 1"));
    const agent = await RunningAgent.start({ cwd, args: ["-dev", "-config-file=plugins.hcl", "-config-file=web.hcl"] });
    test.after(() => agent.stop());

    write("web.hcl", service("wrong = true"));
    assert.match((await agent.request("PUT", "/v1/agent/reload")).body, /wrong must not be set/);
    await waitForSettings(agent, { n: 1 });

    write("web.hcl", service("n = 2"));
    await agent.request("PUT", "/v1/agent/reload");
    await waitForSettings(agent, { n: 2 });
  });
});
