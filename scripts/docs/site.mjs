// The program behind scripts/site. VitePress builds the site from a copy of the documents, in
// which links to other files of the clone lead to pages as well.
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { withLock } from "../setup/lock.mjs";
import { root, run } from "../setup/process.mjs";
import { runScript, runtimePath } from "../setup/runtimes.mjs";
import { installTool } from "../setup/tools.mjs";
import { deadLinks } from "./dead-links.mjs";
import { navigation } from "./navigation.mjs";
import { collectFiles } from "./site-files.mjs";

await runScript("site", async () => {
  process.chdir(root);
  const options = { base: { type: "string", default: "/" }, output: { type: "string" }, serve: { type: "boolean" } };
  const { values } = parseArgs({ options });
  const base = `/${values.base}/`.replace(/\/+/g, "/");
  const outDir = resolve(values.output ?? ".build/site");
  if (values.output !== undefined && existsSync(outDir) && readdirSync(outDir).length > 0)
    throw new Error(`${outDir} is not empty; empty it, or name another folder`);
  const files = collectFiles();
  const node = await runtimePath("node");
  const home = await installTool("vitepress");
  // The pages import Vue, so they must be next to the node_modules of VitePress.
  const source = join(home, "source");
  const vitepress = join(home, "node_modules/vitepress/bin/vitepress.js");

  await withLock("site", async () => {
    for (const folder of [source, outDir]) rmSync(folder, { recursive: true, force: true });
    for (const [path, content] of files) {
      mkdirSync(dirname(join(source, path)), { recursive: true });
      writeFileSync(join(source, path), content);
    }
    // VitePress copies the folder "public" into the site as it is.
    run(node, ["scripts/playground.mjs", join(source, "public/playground.html")]);
    cpSync("scripts/docs/site", join(source, ".vitepress"), { recursive: true });
    cpSync("scripts/docs/markdown.mjs", join(source, ".vitepress/markdown.mjs"));
    cpSync("plugins/ui/page/style/tokens.css", join(source, ".vitepress/theme/tokens.css"));
    cpSync("plugins/ui/page/style/tab.svg", join(source, "public/logo.svg"));
    const { description } = JSON.parse(readFileSync("package.json", "utf8"));
    const bundledList = join(home, "bundled");
    const settings = { base, outDir, description, bundledList, ...navigation(files) };
    writeFileSync(join(source, ".vitepress/site.json"), JSON.stringify(settings));
    run(node, [vitepress, "build", source], { cwd: home });
    // These need packages, which a new clone has only since the playground was built.
    const { librariesIn } = await import("../packaging/inventory.mjs");
    const { formatNotices } = await import("../packaging/licences.mjs");
    const libraries = librariesIn(readFileSync(bundledList, "utf8").split("\n"));
    writeFileSync(join(outDir, "LICENSES-OF-LIBRARIES.txt"), formatNotices(libraries));
    const dead = deadLinks(outDir, base);
    if (dead.length > 0) throw new Error(`these links are dead:\n${dead.join("\n")}`);
  });
  console.log(outDir);
  if (values.serve) spawnSync(node, [vitepress, "preview", source], { cwd: home, stdio: "inherit" });
});
