/**
 * Functions of Linux's C library, for the few things that no runtime offers. Bun and Deno call them
 * by their own means (c-own-ffi.ts), and Node through the library koffi (c-koffi.ts).
 */
import { AgentError, messageOf } from "../../core/types/errors.ts";
import { openWithKoffi } from "./c-koffi.ts";
import { openOnBun, openOnDeno } from "./c-own-ffi.ts";
import type { CLibrary } from "./c-signatures.ts";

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
