/** The examples of docs/guides/integrations.md, with the real programs. */
import { dirname } from "node:path";
import type { TestContext } from "node:test";
import { assert, describe, it } from "../../support/harness.ts";
import { type Listing, Page, stepsOf } from "../../support/listings.ts";
import { findIntegrations, findNomadOrVault } from "../../support/peer.ts";
import { missingTerminal, openTerminal } from "../../support/terminal.ts";
import { waitFor } from "../../support/wait-limit.ts";

interface Example {
  readonly file: Listing;
  readonly session: Listing;
}

const page = new Page("docs/guides/integrations.md");
const example = (file: string, command: string): Example => ({ file: page.listing(file), session: page.listing(`$ ${command}`) });

const setup = example("agent.hcl", "consul agent");
const proxies = {
  Traefik: example("traefik.yml", "traefik"),
  nginx: example("nginx.conf", "nginx"),
  HAProxy: example("haproxy.cfg", "haproxy"),
};
const others = {
  Prometheus: example("prometheus.yml", "prometheus"),
  Nomad: example("shop.nomad.hcl", "nomad"),
  Vault: example("vault.hcl", "vault"),
  Go: example("main.go", "go run"),
  Python: example("main.py", "python3 main.py"),
};
/** The guide marks these as tried once or not run. No package has their programs. */
const notRun = ["web.tpl", "application.properties", "Program.cs"];

const peers = [findIntegrations(), findNomadOrVault("nomad")];
const [prefix, nomadAndVault] = peers.map((found) => ("path" in found ? dirname(found.path) : ""));
const missingPeer = peers.find((found) => "missing" in found)?.missing;
const missingRoot = process.getuid?.() !== 0 && "nginx and Nomad need root";

/** Debian's packages are only unpacked, so their programs must be told where their files are. */
const environment = `
  export GOROOT="${prefix}/usr/lib/go-1.15" GOPATH="${prefix}/usr/share/gocode" GOCACHE="$TMPDIR/go"
  export GO111MODULE=off CGO_ENABLED=0
  export PYTHONPATH="${prefix}/usr/lib/python3/dist-packages"
  export LD_LIBRARY_PATH="${prefix}/usr/lib/$(uname -m)-linux-gnu"
  export PATH="${prefix}/conda/bin:${prefix}/usr/sbin:$GOROOT/bin:${nomadAndVault}:$PATH"`;

/** Follows the first section of the guide and then one example, in a new terminal. */
async function follow(test: TestContext, { file, session }: Example) {
  const terminal = await openTerminal(test);
  await terminal.type(environment);
  // Nomad 1.11 does not start if this variable is set, as it is behind some proxies.
  await terminal.type("unset AWS_CA_BUNDLE");
  // conda-forge's nginx defaults to the group "nobody", which Debian does not have.
  await terminal.type(`alias nginx="nginx -g 'user nobody nogroup;'"`);
  await terminal.type('alias consul="$PWD/scripts/consul"; cd "$(mktemp -d)"');
  for (const listing of [setup.file, setup.session, file, session]) await terminal.follow(listing);
  return terminal;
}

describe("the examples in docs/guides/integrations.md", { skip: missingTerminal() || missingPeer || missingRoot }, () => {
  it("every listing is run, except those that the guide marks as tried once or not run", () => {
    for (const file of notRun) page.listing(file);
    page.assertAllTaken();
  });

  for (const [name, tool] of Object.entries(others))
    it(`the example for ${name} prints the documented output`, async (test) => {
      await follow(test, tool);
    });

  for (const [name, proxy] of Object.entries(proxies))
    it(`the example for ${name} reaches the service, and follows added and removed instances`, async (test) => {
      const terminal = await follow(test, proxy);
      const request = stepsOf(proxy.session).at(-1)!.command;
      const untilResponsesAre = (expected: readonly string[]) =>
        waitFor(
          () => terminal.type(`for _ in {1..20}; do ${request}; done | LC_ALL=C sort -u`),
          ({ printed }) => printed.trim() === expected.join("\n"),
        );
      async function succeed(command: string): Promise<void> {
        const { code, stderr } = await terminal.type(command);
        assert.equal(code, 0, stderr);
      }

      // Five instances are more than a DNS response over UDP has by default.
      const ports = ["8002", "8003", "8004", "8005"];
      for (const port of ports) {
        await succeed(`mkdir ${port} && echo ${port} > ${port}/index.html`);
        await succeed(`python3 -m http.server ${port} --bind 127.0.0.1 --directory ${port} > /dev/null 2>&1 &`);
        await succeed(`consul services register -name web -id web-${port} -port ${port} -tag traefik.enable=true`);
      }
      await untilResponsesAre([...ports, "Hello from web"]);

      await succeed("consul services deregister -id web");
      await untilResponsesAre(ports);
    });
});
