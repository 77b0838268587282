import { isBuiltin } from "node:module";
import { builtin } from "./builtin.ts";

// Deno has no types for this module.
const sea = builtin<{ isSea(): boolean; getAsset(name: string): ArrayBuffer }>("node:sea");

/** A file that a single executable of Node carries. Undefined in any other program. */
export function executableAsset(name: string): Buffer | undefined {
  return isBuiltin("node:sea") && sea().isSea() ? Buffer.from(sea().getAsset(name)) : undefined;
}
