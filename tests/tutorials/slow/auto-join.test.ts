/** The tutorial for Atlas auto-join, with `consul rendezvous` in the place of Atlas. */
import { assert, it } from "../../support/harness.ts";
import { consulCommand, RunningAgent, run, temporaryFolder } from "../../support/program.ts";
import { startRendezvous } from "../../support/rendezvous-host.ts";
import { until } from "../../support/until.ts";

it("two agents with -atlas-join find each other without knowing an address", async () => {
  const directory = temporaryFolder();
  const token = (
    await run(...consulCommand(["rendezvous", "token", "create", "me/tutorial", `-data-dir=${directory}`]))
  ).stdout.trim();
  const rendezvous = await startRendezvous(directory);
  const atlas = ["-atlas-join", "-atlas=me/tutorial", `-atlas-token=${token}`];
  const start = (...args: readonly string[]): Promise<RunningAgent> =>
    RunningAgent.start({
      args: [...args, ...atlas, "-bind=127.0.0.1", `-data-dir=${temporaryFolder()}`],
      env: { ATLAS_ENDPOINT: rendezvous.url },
      ready: /Registered at the rendezvous server/,
    });
  const server = await start("-node=one", "-server", "-bootstrap-expect=1");
  const client = await start("-node=two");
  try {
    await until<unknown[]>(server, "/v1/catalog/nodes", ({ length }) => length === 2);
    assert.match((await client.consul(["members"])).stdout, /\none .* alive +server .*\ntwo .* alive +client /);
  } finally {
    await Promise.all([server.stop(), client.stop(), rendezvous.stop("SIGKILL")]);
  }
});
