// Measures which lines of the product the tests execute, with V8's counters and
// monocart-coverage-reports.
import { readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { portablePath } from "../setup/process.mjs";
import { installTool } from "../setup/tools.mjs";

const folders = ["core", "adapters", "plugins"];
const reportFolder = ".build/coverage";

/**
 * The programs that a test starts are not measured: each would write megabytes of counters, and an
 * agent that is killed would write none.
 */
const hideFromChildren = "--import=data:text/javascript,delete process.env.NODE_V8_COVERAGE";

const isProductFile = (path) => folders.includes(path.split("/")[0]) && /(?<!\.d)\.tsx?$/.test(path);

export class Coverage {
  /** Tree shaking would hide the code that no test uses. */
  static bundleOptions = { treeShaking: false, sourcesContent: true };

  #report;
  #counters;

  /** `outdir` is the folder of the bundled tests. */
  static async create(outdir) {
    const require = createRequire(join(await installTool("coverage"), "package.json"));
    const { CoverageReport } = require("monocart-coverage-reports");
    const report = new CoverageReport({
      name: "Proconsul",
      logging: "error",
      outputDir: reportFolder,
      cleanCache: true,
      // These are Istanbul's reports. The library's own figures count types as covered lines.
      reports: ["html", "lcovonly", "json-summary"],
      entryFilter: ({ url }) => url.startsWith(pathToFileURL(outdir).href),
      sourceFilter: isProductFile,
      all: { dir: folders, transformer: removeTypes },
    });
    return new Coverage(report, join(outdir, "counters"));
  }

  constructor(report, counters) {
    this.#report = report;
    this.#counters = counters;
  }

  /** Takes a result of `commandOf` for Node, and returns one that also writes V8's counters. */
  measure({ command: [node, ...args], env, ...rest }) {
    return { ...rest, command: [node, hideFromChildren, ...args], env: { ...env, NODE_V8_COVERAGE: this.#counters } };
  }

  /** Writes the report, and returns its summary. */
  async finish() {
    await this.#report.addFromDir(this.#counters);
    rmSync(this.#counters, { recursive: true, force: true });
    const results = await this.#report.generate();
    if (results === undefined) return "No coverage was measured, because no test ran on Node.";

    // The library's own total includes the bundler's chunks that only import other chunks.
    const byFile = Object.entries(JSON.parse(readFileSync(join(reportFolder, "coverage-summary.json"), "utf8")));
    const summariesIn = (folder) =>
      byFile.filter(([file]) => portablePath(file).startsWith(`${folder}/`)).map(([, summary]) => summary);

    const rows = folders.map((folder) => formatRow(folder, summariesIn(folder)));
    const total = formatRow("total", folders.flatMap(summariesIn));
    return [...rows, total, `The report is ${reportFolder}/index.html.`].join("\n");
  }
}

/** Lets the library count the lines of a file that no test has loaded. */
async function removeTypes(entry) {
  const { transform } = await import("esbuild");
  const sourcefile = portablePath(entry.sourcePath);
  const { code, map } = await transform(entry.source, { loader: sourcefile.split(".").at(-1), sourcefile, sourcemap: true });
  entry.source = code;
  entry.sourceMap = JSON.parse(map);
}

function formatRow(name, summaries) {
  const [lines, branches] = ["lines", "branches"].map((unit) => {
    const sum = (count) => summaries.reduce((total, summary) => total + summary[unit][count], 0);
    const percent = (100 * sum("covered")) / Math.max(sum("total"), 1);
    return `${percent.toFixed(1).padStart(5)} % of ${String(sum("total")).padStart(6)} ${unit}`;
  });
  return `${name.padEnd(8)}  ${lines}  ${branches}`;
}
