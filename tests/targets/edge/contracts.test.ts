import { it } from "../../support/harness.ts";
import { startWorkerd, workerFolder } from "../../support/workerd.ts";
import { bundleForWeb, judge } from "../web/bundle.ts";

it("the web runtime passes the port contract tests in a Durable Object", async (test) => {
  const worker = await bundleForWeb("tests/targets/edge/contracts-worker.ts");
  const workerd = await startWorkerd(
    workerFolder({ modules: { worker }, object: { name: "CONTRACTS", class_name: "Contracts" } }),
  );
  test.after(workerd.kill);
  judge(await (await fetch(workerd.url)).json());
});
