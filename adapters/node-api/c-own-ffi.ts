/** The foreign function interfaces of Bun and Deno. No installed package declares their types. */
import { builtin } from "./builtin.ts";
import { type CFunctions, type CLibrary, signatures } from "./c-signatures.ts";

/** The name of glibc. musl answers to it, too. */
const file = "libc.so.6";
const wanted = { ...signatures, __errno_location: { parameters: [], result: "pointer" } };

interface Ffi {
  dlopen(file: string, symbols: object): { readonly symbols: CFunctions & { __errno_location(): unknown } };
}

interface BunFfi extends Ffi {
  readonly read: { i32(pointer: unknown): number };
}

interface DenoFfi extends Ffi {
  readonly UnsafePointerView: new (pointer: unknown) => { getInt32(): number };
}

export function openOnBun(): CLibrary {
  const { dlopen, read } = builtin<BunFfi>("bun:ffi")();
  const renamed = Object.entries(wanted).map(([name, { parameters, result }]) => [name, { args: parameters, returns: result }]);
  const { symbols } = dlopen(file, Object.fromEntries(renamed));
  const errnoAt = symbols.__errno_location();
  return { ...symbols, errno: () => read.i32(errnoAt) };
}

export function openOnDeno(): CLibrary {
  const { dlopen, UnsafePointerView } = (globalThis as unknown as { readonly Deno: DenoFfi }).Deno;
  const { symbols } = dlopen(file, wanted);
  const errnoAt = new UnsafePointerView(symbols.__errno_location());
  return { ...symbols, errno: () => errnoAt.getInt32() };
}
