/**
 * A client agent answers `dig` without its server. tests/simulations/stale-dns.test.ts has the
 * rules.
 */
import { assert, it } from "../support/harness.ts";
import { needsDig, RunningAgent, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

it("a client agent serves stale DNS answers while its server is paused or killed", needsDig, async () => {
  const server = await RunningAgent.start();
  const args = ["-node=client", "-bind=127.0.0.1", `-data-dir=${temporaryFolder()}`, `-join=127.0.0.1:${server.ports.serfLan}`];
  const client = await RunningAgent.start({ args, ready: /adding server/ });
  const shows = (pattern: RegExp, ...options: string[]) =>
    waitFor(
      () => client.dig("web.service.consul", ...options),
      (output) => pattern.test(output),
    );
  const fresh = /web\.service\.consul\.\s+0\s+IN\s+A\s+10\.0\.0\.7/;
  const stale = /EDE: 3 \(Stale Answer\)[\s\S]*web\.service\.consul\.\s+5\s+IN\s+A\s+10\.0\.0\.7/;
  await server.request(
    "PUT",
    "/v1/catalog/register",
    JSON.stringify({ Node: "n1", Address: "10.0.0.7", Service: { Service: "web" } }),
  );
  assert.doesNotMatch(await shows(fresh), /EDE/);

  server.signal("SIGSTOP");
  await shows(stale);
  server.signal("SIGCONT");
  await shows(fresh);

  await server.stop();
  await shows(stale);
  assert.match(await client.dig("web.service.consul", "+tcp"), stale);
  assert.match(await client.dig("web.service.consul", "+noedns"), /ADDITIONAL: 0[\s\S]*\s5\s+IN\s+A\s+10\.0\.0\.7/);
  assert.equal((await client.request("GET", "/v1/health/service/web?stale")).status, 500);
  type Metrics = { readonly Counters: readonly { readonly Name: string }[] };
  await waitFor(
    () => client.dig("web.service.consul").then(() => client.json("/v1/agent/metrics") as Promise<Metrics>),
    ({ Counters }) => Counters.some(({ Name }) => Name === "consul.dns.stale_answers"),
  );
  assert.equal((await client.terminate()).signal, null);
});
