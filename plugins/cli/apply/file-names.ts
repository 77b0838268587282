/** Which names `apply` skips, and which ones `dump` can give to a file on every system. */

import { exceedsUtf8Length } from "../../../core/base/bytes.ts";

/** Hidden files, such as .git, and what editors, merges and file managers leave behind. */
const ignoredNamePattern = /^\.|~$|^#.*#$|\.(?:swp|swo|bak|orig|rej|tmp)$|^(?:thumbs\.db|desktop\.ini)$/i;

const forbiddenOnWindows = /[<>:"\\|?*\p{C}]|[. ]$|~\d/u;
const deviceOnWindows = /^(?:con|conin\$|conout\$|prn|aux|nul|com[\d\u00b9\u00b2\u00b3]|lpt[\d\u00b9\u00b2\u00b3]) *(?:\.|$)/i;
/** Leaves room for the directory within the 260 characters of a path on Windows. */
const pathBytesMax = 200;

export function isIgnoredName(name: string): boolean {
  return ignoredNamePattern.test(name);
}

function isPortablePath(path: string): boolean {
  if (exceedsUtf8Length(path, pathBytesMax) || path !== path.normalize()) return false;
  return path.split("/").every(isPortableName);
}

function isPortableName(name: string): boolean {
  return name !== "" && !isIgnoredName(name) && !forbiddenOnWindows.test(name) && !deviceOnWindows.test(name);
}

/** Hands out paths that can exist side by side, also where the case of names is ignored. */
export class PathAllocator {
  /** The spelling of each file and directory, by its path in one case. Directories end with "/". */
  readonly #taken = new Map<string, string>();

  /** Reserves a path. False if it is not portable, or collides with an earlier one. */
  take(path: string): boolean {
    if (!isPortablePath(path)) return false;

    const directories = [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index + 1));
    const collides = (directory: string): boolean => (this.#taken.get(slotOf(directory)) ?? directory) !== directory;
    if (this.#taken.has(slotOf(path)) || directories.some(collides)) return false;

    for (const each of [...directories, path]) this.#taken.set(slotOf(each), each);
    return true;
  }

  /** Reserves a file whose name resembles `name`, and returns its path. */
  takeSimilar(directory: string, name: string, extension: string): string {
    const stem = name.replace(/[^\w-]+/g, "-").slice(0, stemLengthMax) || "unnamed";
    let path = `${directory}/${stem}${extension}`;
    for (let number = 2; !this.take(path); number++) path = `${directory}/${stem}-${number}${extension}`;
    return path;
  }
}

const stemLengthMax = 128;

function slotOf(path: string): string {
  return path.replace(/\/$/, "").toUpperCase().toLowerCase();
}
