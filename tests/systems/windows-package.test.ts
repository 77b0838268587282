/** The npm package, as npm installs it for Windows, under Wine. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { createAgent } from "../support/embedded.ts";
import { describe, itWithCleanup } from "../support/harness.ts";
import { packClone } from "../support/packed.ts";
import { needsWine, Wine } from "../support/wine.ts";

describe("the npm package on Windows", needsWine, () => {
  itWithCleanup("the job of the npm package's `consul lock` ends when that is killed on Windows", async (test) => {
    const wine = new Wine();
    test.after(() => wine.stop());
    const file = packClone(wine.drive);
    writeFileSync(join(wine.drive, "package.json"), "{}");
    execFileSync("npm", ["install", "--os=win32", "--cpu=x64", "--no-audit", file], { cwd: wine.drive });
    const server = createServer().listen(0, "127.0.0.1");
    test.after(() => server.close());
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    writeFileSync(join(wine.drive, "job.cjs"), `require("net").connect(${port}, "127.0.0.1").resume();`);

    await using agent = await createAgent();
    const consul = "C:\\node_modules\\proconsul\\dist\\consul.cjs";
    const lock = wine.start(["node", consul, "lock", `-http-addr=${agent.url}`, "a", "node job.cjs"]);
    const [job] = (await once(server, "connection")) as [Socket];
    lock.child.kill("SIGKILL");
    await new Promise((resolve) => job.on("error", resolve).on("close", resolve).resume());
  });
});
