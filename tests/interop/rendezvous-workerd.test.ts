/** The built `proconsul/rendezvous` in workerd, without its compatibility with Node. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { rendezvousSuite, type Subject, suiteOptions } from "../plugins/auto-join/rendezvous-suite.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, root, run } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";
import { startWorkerd, workerFolder } from "../support/workerd.ts";

/** Takes the time and the client from headers, and shows its inside. */
const suiteWorker = `import { createRendezvous, durableObjectStorage } from "proconsul/rendezvous";
export class RendezvousObject {
  audit = [];
  now = 0;
  elapsed = 0;
  constructor(state) {
    this.storage = durableObjectStorage(state.storage);
    const audit = (event, fields) => this.audit.push({ event, ...fields });
    this.open = () => createRendezvous({ ...${JSON.stringify(suiteOptions)}, storage: this.storage, audit, now: () => this.now, monotonic: () => this.elapsed });
  }
  async fetch(request) {
    if (request.url.endsWith("/inspect")) return Response.json({ audit: this.audit, stored: [...await this.storage.list("")] });
    this.elapsed += Math.max(0, Number(request.headers.get("now")) - this.now);
    this.now = Number(request.headers.get("now"));
    return (await (this.opened ??= this.open())).fetch(request, request.headers.get("from"));
  }
}
export default { fetch: (request, env) => env.RENDEZVOUS.getByName("main").fetch(request) };`;

function folderWith(worker: string): string {
  return workerFolder({
    modules: { worker, "proconsul/rendezvous": readFileSync(join(root, "dist/rendezvous.mjs"), "utf8") },
    object: { name: "RENDEZVOUS", class_name: "RendezvousObject" },
    variables: { ADMIN_TOKEN: suiteOptions.adminToken },
    // An eviction on a starved machine would lose the suite's audit lines.
    preventEviction: true,
  });
}

describe("the rendezvous server in a Durable Object", () => {
  rendezvousSuite(async () => {
    const folder = folderWith(suiteWorker);
    let host = await startWorkerd(folder);
    return {
      fetch: (path, init, { from, now }) =>
        fetch(host.url + path, { ...init, headers: { ...init.headers, from, now: `${now}` } }),
      async restart() {
        await host.kill();
        host = await startWorkerd(folder);
      },
      inspect: async () => (await fetch(`${host.url}/inspect`)).json() as ReturnType<Subject["inspect"]>,
      close: () => host.kill(),
    };
  });

  it("two agents join through the rendezvous guide's example worker in workerd", async (test) => {
    const listing = /\/\/ worker\.js\n(.*?)```/s.exec(readFileSync(join(root, "docs/guides/auto-join.md"), "utf8"))?.[1];
    const host = await startWorkerd(folderWith(listing ?? assert.fail("no listing")));
    test.after(host.kill);
    const env = { CONSUL_RENDEZVOUS_ADMIN_TOKEN: suiteOptions.adminToken };
    const { stdout, stderr } = await run(consulPath, ["rendezvous", "token", "create", "me/a", `-endpoint=${host.url}`], { env });
    assert.equal(stderr, "");
    const atlas = { atlas_join: true, atlas_infrastructure: "me/a", atlas_endpoint: host.url, atlas_token: stdout };
    await using server = await createAgent({ config: { ...atlas, node_name: "a", bootstrap: true } });
    await using _client = await createAgent({ config: { ...atlas, node_name: "b", server: false } });
    await waitFor(
      async () => server.cluster.members("lan"),
      ({ length }) => length === 2,
    );
  });
});
