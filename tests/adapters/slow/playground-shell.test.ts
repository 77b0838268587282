/** The playground's shell against its cluster. tests/targets has the page around it. */

import { createClock } from "../../../adapters/ports/node-api/system/clock.ts";
import { webCrypto } from "../../../adapters/runtimes/web/crypto.ts";
import { webHost } from "../../../adapters/runtimes/web/host.ts";
import { type Cluster, startCluster } from "../../../playground/cluster/cluster.ts";
import { clientOver, loopbackFetch } from "../../../playground/cluster/loopback.ts";
import { Session } from "../../../playground/page/session.ts";
import { createFiles } from "../../../playground/shell/files.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { waitFor } from "../../support/wait-limit.ts";

async function inSession(
  act: (session: Session, requests: readonly RequestInit[], cluster: Cluster) => Promise<void>,
): Promise<void> {
  const clock = createClock();
  const cluster = await startCluster(clock);
  const requests: RequestInit[] = [];
  const httpClient = clientOver((url, init = {}) => {
    requests.push(init);
    return loopbackFetch(cluster)(url, init);
  });
  const files = createFiles({ "two.txt": "a\nb\n" });
  const session = new Session({ host: webHost, clock, crypto: webCrypto, files, httpClient, cluster });
  await act(session, requests, cluster).finally(() => cluster.stop());
}

/** The exit code and the output, without the cluster's events. */
async function outcome(session: Session, line: string): Promise<{ code: number; output: string }> {
  await session.run("clear");
  const code = await session.run(line);
  const printed = session.screen.value.filter(({ kind }) => kind === "output" || kind === "error");
  return { code, output: printed.map(({ text }) => text).join("") };
}

const eventually = (session: Session, line: string, expected: RegExp) =>
  waitFor(
    () => outcome(session, line),
    ({ output }) => expected.test(output),
  );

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
  ["curl server-4:8500", 1, /no agent "server-4". It has server-1, /],
  ["consul info -http-addr=leader:8500 | grep 'state ='", 0, /Leader/],
  ["use server-2; curl localhost:8500/v1/agent/self; use client-1", 0, /"NodeName":"server-2"/],
  ["dig @127.0.0.1 -p 8600 consul.service.consul srv", 0, /SRV +1 1 8300 server-2.node.dc1.consul/],
  ["dig none.service.consul", 0, /NXDOMAIN.*SOA +ns.consul/s],
  ["dig @server-3 +short -x 127.83.0.4", 0, /^client-1.node.dc1.consul.\n$/],
  ["agents", 0, /^Agent +Address +State +Term .* Leader +\d+ +\d+ +no\n.*client-2 +127.83.0.5 +Client +- +- +no\n$/s],
  ["kill", 1, /usage: kill AGENT/],
  ["kill client-1 nobody || agents | grep client-1", 0, /no agent "nobody".* Client /s],
  ["restart", 1, /no agent is stopped/],
];

describe("the playground's shell", () => {
  it("the playground shell runs pipes, redirections, consul, curl and dig, and reports invalid lines", () =>
    inSession(async (session) => {
      for (const [line, code, output] of scripts) {
        const got = await outcome(session, line);
        assert.equal(got.code, code, `${line}: ${got.output}`);
        assert.match(got.output, output);
      }
    }));

  it("the playground fails new and pending requests to a killed agent, and restarts it with its services", () =>
    inSession(async (session, requests, cluster) => {
      await session.run("consul services register -name=db");
      const requestCount = requests.length;
      const waiting = outcome(session, `curl '${kv}/none?index=999999'`);
      await waitFor(async () => requests.length > requestCount, Boolean);
      await cluster.kill(["client-1"]);
      assert.match((await waiting).output, /client-1 (was killed|is stopped)/);
      for (const line of ["consul members", "dig db.service.consul"])
        assert.match((await outcome(session, line)).output, /client-1 is stopped. Run "restart client-1"/);
      await eventually(session, "consul members -http-addr=client-2:8500", /client-1 .* failed/);
      assert.match((await outcome(session, "restart; curl localhost:8500/v1/agent/services")).output, /"db"/);
      await eventually(session, "dig +short db.service.consul", /^127.83.0.4\n$/);
    }));

  it("the playground restarts an agent that has left, and rejects a second concurrent restart", () =>
    inSession(async (session, _, cluster) => {
      assert.match((await outcome(session, "consul leave")).output, /Graceful leave complete/);
      await eventually(session, "agents", /client-1 .* Stopped/);
      const restarted = cluster.restart(["client-1"]);
      await assert.rejects(cluster.restart(["client-1"]), /still starting/);
      await restarted;
      await eventually(session, "consul members -http-addr=client-2:8500", /client-1 .* alive/);
    }));

  it("the playground keeps a partition across a server restart, until `heal`", () =>
    inSession(async (session) => {
      await session.run("consul kv put a old");
      await eventually(session, "consul kv get -stale -http-addr=server-1:8500 a", /old/);
      await session.run("partition server-1 client-1; restart server-1");
      await eventually(session, "consul kv put -http-addr=server-2:8500 a new", /Success/);
      await eventually(session, "consul members", /server-1 .* alive .*server-2 .* failed/s);
      await session.run("heal");
      await eventually(session, "consul kv get -stale -http-addr=server-1:8500 a", /new/);
    }));

  it("the playground shell sends the token from CONSUL_HTTP_TOKEN or `curl -H` only with that command", () =>
    inSession(async (session, requests) => {
      await session.run(`CONSUL_HTTP_TOKEN=one consul kv get a; consul kv get a; curl -H 'X-Consul-Token: two' ${kv}/a`);
      assert.deepEqual(
        requests.map(({ headers }) => new Headers(headers).get("x-consul-token")),
        ["one", null, "two"],
      );
    }));

  it("the playground shell completes programs, flags, agents, KV keys, DNS names and files", () =>
    inSession(async (session) => {
      await session.run("consul kv put 'app/a;b' 1");
      const lines = {
        "ls | gr": "ep ",
        "consul kv get -rec": "urse ",
        "consul kv get a": "pp/",
        "consul kv get app/": "a\\;b ",
        "dig c": "onsul.service.consul ",
        "curl -d @t": "wo.txt ",
        "kill server-1 le": "ader ",
        "dig @cl": "ient-",
        "consul k": "",
      };
      for (const [line, addition] of Object.entries(lines)) assert.equal(await session.complete(line), addition);
      assert.match(session.screen.value.at(-1)?.text ?? "", /keygen/);
    }));

  it("the playground shell drops the oldest output when its scrollback is full", () =>
    inSession(async (session) => {
      session.print("output", `${"x".repeat(1e6)}end`);
      assert.deepEqual(
        session.screen.value.map(({ text }) => [text.length, text.slice(-3)]),
        [[200_000, "end"]],
      );
    }));
});
