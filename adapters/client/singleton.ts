/** A program can load the client several times: by `import`, by `require`, and in bundles. */
import { proconsulVersion } from "../../core/version.ts";

/** Returns the value of the first copy. Another release may use other shapes, and has its own. */
export function singleton<Value>(name: string, value: Value): Value {
  const key = Symbol.for(`proconsul@${proconsulVersion} ${name}`);
  if (!(key in globalThis)) Object.defineProperty(globalThis, key, { value });
  return Reflect.get(globalThis, key);
}
