/** The library of the runtime on which the test runs. */
type Library = typeof import("../../adapters/node/embed.ts");

function library(): Promise<Library> {
  if ("Bun" in globalThis) return import("../../adapters/bun/embed.ts");
  return "Deno" in globalThis ? import("../../adapters/deno/embed.ts") : import("../../adapters/node/embed.ts");
}

export const createAgent: Library["createAgent"] = async (options) => (await library()).createAgent(options);
export const createCluster: Library["createCluster"] = async (options) => (await library()).createCluster(options);
