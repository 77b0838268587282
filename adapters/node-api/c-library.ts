/**
 * Functions of Linux's C library, for the few things that no runtime offers. Bun and Deno call them
 * by their own means, and Node through the library koffi.
 */
import { AgentError, messageOf } from "../../core/types/errors.ts";
import { createRequire, isBuiltin } from "node:module";
import { lazyBuiltin } from "./builtin.ts";
import { type CFunctions, type CLibrary, type CType, signatures } from "./c-signatures.ts";

let opened: CLibrary | undefined;

/** Opens the library at the first call. Throws `not-supported` if that is impossible. */
export function cLibrary(): CLibrary {
  try {
    opened ??= "Bun" in globalThis ? openOnBun() : "Deno" in globalThis ? openOnDeno() : openWithKoffi();
    return opened;
  } catch (cause) {
    throw new AgentError("not-supported", { message: `cannot call the C library: ${messageOf(cause).split("\n")[0]}`, cause });
  }
}

/** The name of glibc. musl answers to it, too. */
const file = "libc.so.6";
const wanted = { ...signatures, __errno_location: { parameters: [], result: "pointer" } };

/** The foreign function interfaces of Bun and Deno. No installed package declares their types. */
interface Ffi {
  dlopen(file: string, symbols: object): { readonly symbols: CFunctions & { __errno_location(): unknown } };
}

interface BunFfi extends Ffi {
  readonly read: { i32(pointer: unknown): number };
}

interface DenoFfi extends Ffi {
  readonly UnsafePointerView: new (pointer: unknown) => { getInt32(): number };
}

function openOnBun(): CLibrary {
  const { dlopen, read } = lazyBuiltin<BunFfi>("bun:ffi")();
  const renamed = Object.entries(wanted).map(([name, { parameters, result }]) => [name, { args: parameters, returns: result }]);
  const { symbols } = dlopen(file, Object.fromEntries(renamed));
  const errnoAt = symbols.__errno_location();
  return { ...symbols, errno: () => read.i32(errnoAt) };
}

function openOnDeno(): CLibrary {
  const { dlopen, UnsafePointerView } = (globalThis as unknown as { readonly Deno: DenoFfi }).Deno;
  const { symbols } = dlopen(file, wanted);
  const errnoAt = new UnsafePointerView(symbols.__errno_location());
  return { ...symbols, errno: () => errnoAt.getInt32() };
}

type Koffi = Pick<typeof import("koffi"), "load" | "errno">;

const fs = lazyBuiltin<typeof import("node:fs")>("node:fs");
const os = lazyBuiltin<typeof import("node:os")>("node:os");
// Deno has no types for this module.
const sea = lazyBuiltin<{ isSea(): boolean; getAsset(name: string): ArrayBuffer }>("node:sea");

const inC: Readonly<Record<CType, string>> = {
  i32: "int",
  u32: "unsigned int",
  isize: "long",
  usize: "size_t",
  buffer: "void *",
  pointer: "void *",
};

function openWithKoffi(): CLibrary {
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
