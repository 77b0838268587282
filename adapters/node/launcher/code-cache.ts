/**
 * Keeps the code that V8 compiles for a script, for the script's next run. Node's own compile cache
 * needs version 22, and lies in the temporary folder. This one lies beside the script, so only a
 * user who could replace the script can replace it.
 */
import { accessSync, constants, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { Script } from "node:vm";

interface CachedScript {
  /** A function of `require` and `__filename`, in ASCII. The file ends with its own hash. */
  readonly file: string;
  /** Each purpose has its own cache, with only the functions that its first run has called. */
  readonly purpose: string;
}

const hashLength = 16;

/** Compiles the script. Its `cachedDataRejected` is false if an earlier run's code was used. */
export function compileCached({ file, purpose }: CachedScript): Script {
  const source = readFileSync(file, "latin1");
  // V8 compares only the length of the source, and would take the cache of another build.
  const cache = `${dirname(file)}/.cache-${source.slice(-hashLength)}-${process.version}-${purpose}`;
  const cachedData = attempt(() => load(cache));
  const script = new Script(source, { filename: file, cachedData });
  // A mistyped command fails, so there are at most as many caches as commands.
  if (script.cachedDataRejected !== false) afterSuccess(() => save(script, cache));
  return script;
}

/** Runs `keep` when the process exits with code 0, and ignores its failure. */
export function afterSuccess(keep: () => void): void {
  process.once("exit", (code) => code === 0 && attempt(keep));
}

/**
 * V8 crashes on a damaged cache. So the file holds the code twice, and the halves must be equal. A
 * checksum would need node:zlib or node:crypto, which take milliseconds to load.
 */
function load(cache: string): Buffer | undefined {
  const content = readFileSync(cache);
  const code = content.subarray(0, content.length / 2);
  return code.equals(content.subarray(code.length)) ? code : undefined;
}

/** The cache gets its name only when it is wholly on the disk. */
function save(script: Script, cache: string): void {
  accessSync(dirname(cache), constants.W_OK);
  const draft = `${cache}.${process.pid}`;
  try {
    const code = script.createCachedData();
    writeFileSync(draft, Buffer.concat([code, code]), { flag: "wx", mode: 0o644, flush: true });
    renameSync(draft, cache);
  } finally {
    rmSync(draft, { force: true });
  }
}

/** Without a cache, the script only starts more slowly. */
function attempt<Result>(act: () => Result): Result | undefined {
  try {
    return act();
  } catch {
    return undefined;
  }
}
