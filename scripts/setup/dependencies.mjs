// Decides which packages of package-lock.json a task needs. All are development dependencies,
// because the npm package has its libraries bundled.

/** The build tools, the libraries that they bundle, and koffi, which the program may load. */
const ofProgram = [
  "@bufbuild/protobuf",
  "@noble/ciphers",
  "@noble/hashes",
  "@peculiar/asn1-csr",
  "@peculiar/asn1-ecc",
  "@peculiar/asn1-pkcs8",
  "@peculiar/asn1-schema",
  "@peculiar/asn1-x509",
  "@peculiar/x509",
  "@preact/signals",
  "@streamparser/json",
  "@valibot/to-json-schema",
  "agent-base",
  "ajv",
  "ajv-formats",
  "aws4fetch",
  "buffer",
  "cbor-x",
  "crc-32",
  "diff",
  "dns-packet",
  "esbuild",
  "fastest-levenshtein",
  "hono",
  "idb-keyval",
  "jiti",
  "jose",
  "js-yaml",
  "jsonc-parser",
  "koffi",
  "preact",
  "reflect-metadata",
  "saxes",
  "sorted-btree",
  "tsyringe",
];

/** The compiler, the types that the sources import, and the library that writes the SBOM. */
const ofPackaging = ["@cyclonedx/cyclonedx-library", "@grpc/grpc-js", "@types/dns-packet", "@types/node", "typescript", "undici"];

/** Returns the direct dependencies that a task needs, as an object from names to versions. */
export function directDependencies({ devDependencies }, { dev, packaging }) {
  if (dev) return devDependencies;
  const names = packaging ? [...ofProgram, ...ofPackaging] : ofProgram;
  return Object.fromEntries(names.map((name) => [name, devDependencies[name]]));
}

/** Returns the lock file of a project that has only these `dependencies`. */
export function lockFileFor(dependencies, lock) {
  const packages = new Map([["", { dependencies }]]);
  for (const [dependent, entry] of packages) {
    for (const name of namesRequiredBy(entry)) {
      const path = resolveInLock(lock, { dependent, name });
      if (path === undefined || packages.has(path)) continue;
      const { dev, devOptional, ...production } = lock.packages[path];
      packages.set(path, production);
    }
  }
  return { lockfileVersion: lock.lockfileVersion, packages: Object.fromEntries(packages) };
}

function namesRequiredBy({ dependencies, optionalDependencies, peerDependencies = {}, peerDependenciesMeta = {} }) {
  const peers = Object.keys(peerDependencies).filter((name) => !peerDependenciesMeta[name]?.optional);
  return [...Object.keys({ ...dependencies, ...optionalDependencies }), ...peers];
}

/** Searches as Node does: in the dependent's own node_modules, and then in those above it. */
function resolveInLock(lock, { dependent, name }) {
  const path = dependent === "" ? `node_modules/${name}` : `${dependent}/node_modules/${name}`;
  if (path in lock.packages) return path;
  if (dependent === "") return undefined;
  const parentEnd = Math.max(0, dependent.lastIndexOf("/node_modules/"));
  return resolveInLock(lock, { dependent: dependent.slice(0, parentEnd), name });
}
