// The Durable Object stays small, and leaves out the gossip that it cannot use.
import { build } from "esbuild";
import { common } from "../build/options.mjs";
import { reportFindings } from "./sources.mjs";

/** The limit catches an accidental import. */
const bytesMax = 1_600_000;
const gossipBytesMax = 2_000;
const gossipFolders = ["core/protocols/swim/", "core/protocols/serf/"];

const edge = "adapters/runtimes/edge/edge.ts";
/** The agent for browsers has all plugins, and Serf has SWIM. Together they break both limits. */
const planted = ["adapters/runtimes/web/embed.ts", "core/protocols/serf/serf.ts"];

const isSearchBroken = (await findingsIn(planted)).length !== 2;
reportFindings(isSearchBroken ? [`not found: the excess of a bundle with ${planted}`] : await findingsIn([edge]));

/** Bundles the files with the options that build.mjs has for the web, but into one file. */
async function findingsIn(files) {
  const { metafile } = await build({
    ...common,
    stdin: { contents: files.map((file) => `export * from "./${file}";`).join(""), resolveDir: "." },
    platform: "browser",
    banner: {},
    minify: true,
    splitting: false,
    write: false,
    metafile: true,
  });
  const [{ bytes, inputs }] = Object.values(metafile.outputs);
  const sizes = Object.entries(inputs).map(([file, { bytesInOutput }]) => ({ file, bytes: bytesInOutput }));
  const gossip = sizes.filter(({ file }) => gossipFolders.some((folder) => file.startsWith(folder)));
  const gossipBytes = gossip.reduce((sum, { bytes }) => sum + bytes, 0);
  return [
    bytes > bytesMax && `${edge}: ${bytes} bytes; at most ${bytesMax}${largest(sizes)}`,
    gossipBytes > gossipBytesMax && `${edge}: ${gossipBytes} bytes of gossip; at most ${gossipBytesMax}${largest(gossip)}`,
  ].filter(Boolean);
}

function largest(sizes) {
  const sorted = sizes.filter(({ bytes }) => bytes > 0).sort((left, right) => right.bytes - left.bytes);
  return sorted
    .slice(0, 10)
    .map(({ file, bytes }) => `\n  ${bytes} ${file}`)
    .join("");
}
