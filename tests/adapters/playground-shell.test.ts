/** The playground's shell against a real agent. tests/targets has the page around it. */
import { dnsInPage } from "../../adapters/playground/dns.ts";
import { clientOver, loopbackFetch } from "../../adapters/playground/loopback.ts";
import { Session } from "../../adapters/playground/page/session.ts";
import { createFiles } from "../../adapters/playground/shell/files.ts";
import { createClock } from "../../adapters/web/clock.ts";
import { webCrypto } from "../../adapters/web/crypto.ts";
import { createAgent } from "../../adapters/web/embed.ts";
import { webHost } from "../../adapters/web/host.ts";
import { assert, describe, it } from "../support/harness.ts";

async function inSession(act: (session: Session, requests: readonly RequestInit[]) => Promise<void>): Promise<void> {
  const clock = createClock();
  const dns = dnsInPage(clock);
  const agent = await createAgent({ plugins: [dns.plugin] });
  const requests: RequestInit[] = [];
  const httpClient = clientOver((url, init = {}) => {
    requests.push(init);
    return loopbackFetch(agent)(url, init);
  });
  const files = createFiles({ "two.txt": "a\nb\n" });
  await act(new Session({ host: webHost, clock, crypto: webCrypto, files, httpClient, askDns: dns.ask }), requests).finally(
    agent.stop,
  );
}

const kv = "localhost:8500/v1/kv";
const scripts: readonly (readonly [line: string, code: number, output: RegExp])[] = [
  [`A='x  y'; echo "$A" '$A' \\$A a\\ b "\\"" $constructor. # no`, 0, /^x {2}y \$A \$A a b " \.\n$/],
  ["echo a \\\n b &&\n echo c", 0, /^a b\nc\n$/],
  ["grep z two.txt && echo found || echo $?", 0, /^1\n$/],
  ["echo a > f; echo b >> f; grep b < f; rm f; ls", 0, /^b\ntwo.txt\n$/],
  ["echo 'a", 2, /quote ' is not closed/],
  ["echo a |", 2, /a command on both sides/],
  ["echo a >", 2, /name of a file/],
  ['echo "$(ls)"', 2, /does not know \$\(/],
  [`curl ${kv}/a?raw&stale`, 2, /does not know &/],
  ["echo -n é | consul kv put a - && consul kv get a", 0, /\né\n$/],
  ["consul lock -child-exit-code l grep z two.txt", 2, /exit status 1/],
  [`curl -sXPUT -d @two.txt ${kv}/b; curl ${kv}/b?raw`, 0, /^true\s*ab$/],
  [`curl --request PUT --data-binary @two.txt ${kv}/b; curl -i ${kv}/b?raw`, 0, /200 OK\n.*x-consul-index.*\n\na\nb\n$/s],
  [`curl -f ${kv}/none`, 22, /404/],
  [`curl -Z ${kv}`, 1, /-Z is unknown/],
  ["curl 127.0.0.1:1", 1, /this page has only/],
  [
    "consul services register -name=db -port=5; dig @127.0.0.1 -p 8600 db.service.consul srv",
    0,
    /SRV +1 1 5 web.node.dc1.consul/,
  ],
  ["dig none.service.consul", 0, /NXDOMAIN.*SOA +ns.consul/s],
  ["dig +short -x 127.0.0.1", 0, /^web.node.dc1.consul.\n$/],
];

describe("the playground's shell", () => {
  it("runs the lines of tutorials, and names the mistakes in others", () =>
    inSession(async (session) => {
      for (const [line, code, output] of scripts) {
        await session.run("clear");
        assert.equal(await session.run(line), code, line);
        const [, ...printed] = session.screen.value.map(({ text }) => text);
        assert.match(printed.join(""), output);
      }
    }));

  it("passes tokens on", () =>
    inSession(async (session, requests) => {
      await session.run(`CONSUL_HTTP_TOKEN=one consul kv get a; consul kv get a; curl -H 'X-Consul-Token: two' ${kv}/a`);
      assert.deepEqual(
        requests.map(({ headers }) => new Headers(headers).get("x-consul-token")),
        ["one", null, "two"],
      );
    }));

  it("completes programs, flags, keys, names and files", () =>
    inSession(async (session) => {
      await session.run("consul kv put 'app/a;b' 1");
      const lines = {
        "ls | gr": "ep ",
        "consul kv get -rec": "urse ",
        "consul kv get a": "pp/",
        "consul kv get app/": "a\\;b ",
        "dig c": "onsul.service.consul ",
        "curl -d @t": "wo.txt ",
        "consul k": "",
      };
      for (const [line, addition] of Object.entries(lines)) assert.equal(await session.complete(line), addition);
      assert.match(session.screen.value.at(-1)?.text ?? "", /keygen/);
    }));

  it("drops the oldest output of a full screen", () =>
    inSession(async (session) => {
      session.print("output", `${"x".repeat(1e6)}end`);
      assert.deepEqual(
        session.screen.value.map(({ text }) => [text.length, text.slice(-3)]),
        [[200_000, "end"]],
      );
    }));
});
