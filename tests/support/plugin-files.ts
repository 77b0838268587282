import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

/** A temporary directory whose files only this user can change, as the plugin loader demands. */
export function pluginFiles(files: Readonly<Record<string, string>>) {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "plugins-")));
  const at = (name: string): string => join(folder, name);
  const write = (name: string, text: string): void => {
    mkdirSync(dirname(at(name)), { recursive: true, mode: 0o755 });
    writeFileSync(at(name), text, { mode: 0o644 });
  };
  for (const [name, text] of Object.entries(files)) write(name, text);
  return { at, write, [Symbol.asyncDispose]: async () => rmSync(folder, { recursive: true }) };
}
