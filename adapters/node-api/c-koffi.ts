import { createRequire, isBuiltin } from "node:module";
import { messageOf } from "../../core/types/errors.ts";
import { builtin } from "./builtin.ts";
import { type CLibrary, type CType, signatures } from "./c-signatures.ts";

type Koffi = Pick<typeof import("koffi"), "load" | "errno">;

const fs = builtin<typeof import("node:fs")>("node:fs");
const os = builtin<typeof import("node:os")>("node:os");
// Deno has no types for this module.
const sea = builtin<{ isSea(): boolean; getAsset(name: string): ArrayBuffer }>("node:sea");

const inC: Readonly<Record<CType, string>> = {
  i32: "int",
  u32: "unsigned int",
  isize: "long",
  usize: "size_t",
  buffer: "void *",
  pointer: "void *",
};

export function openWithKoffi(): CLibrary {
  const koffi = isBuiltin("node:sea") && sea().isSea() ? embeddedKoffi() : installedKoffi();
  const library = koffi.load(null);
  const functions = Object.entries(signatures).map(([name, { parameters, result }]) => [
    name,
    library.func(`${inC[result]} ${name}(${parameters.map((type) => inC[type]).join(", ")})`),
  ]);
  return { ...Object.fromEntries(functions), errno: () => koffi.errno() };
}

function installedKoffi(): Koffi {
  try {
    return createRequire(import.meta.url)("koffi");
  } catch (cause) {
    throw new Error(`the library koffi is needed for that (npm install koffi): ${messageOf(cause)}`, { cause });
  }
}

/** Native code loads only from a file. It lies for a moment in a folder of this user alone. */
function embeddedKoffi(): Koffi {
  const folder = fs().mkdtempSync(`${os().tmpdir()}/consul-`);
  try {
    const file = `${folder}/koffi.node`;
    fs().writeFileSync(file, new Uint8Array(sea().getAsset("koffi.node")));
    const addon = { exports: {} };
    process.dlopen(addon, file);
    return addon.exports as Koffi;
  } finally {
    fs().rmSync(folder, { recursive: true });
  }
}
