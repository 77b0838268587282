/** ~/.aws/config and ~/.aws/credentials. Libraries for INI would split a profile's name at dots. */
import type { FetchContext } from "../request.ts";
import { throwConfigError } from "./cloud.ts";
import { firstEnv, homePath, pathIfExists, readText } from "./environment.ts";

export type Profile = Readonly<Record<string, string | undefined>>;

export function currentProfileName(caller: FetchContext): string {
  return firstEnv(caller, "AWS_PROFILE", "AWS_DEFAULT_PROFILE") ?? "default";
}

/** The settings from both files. Rejects if a profile other than "default" has none. */
export async function readProfile(caller: FetchContext, name: string): Promise<Profile> {
  const read = async (override: string, usual: string): Promise<string> => {
    const path = await pathIfExists(caller, firstEnv(caller, override) ?? homePath(caller, usual));
    return path === undefined ? "" : readText(caller, path);
  };
  const settings = [
    ...settingsIn(await read("AWS_CONFIG_FILE", ".aws/config"), name),
    ...settingsIn(await read("AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials"), name),
  ];
  if (settings.length === 0 && name !== "default") throwConfigError(`AWS's shared files have no profile ${name}`);
  return Object.fromEntries(settings);
}

function* settingsIn(file: string, profile: string): Iterable<readonly [string, string]> {
  let section: string | undefined;
  for (const written of file.split("\n")) {
    const line = written.replace(/(^|\s)[#;].*/, "").trim();
    section =
      /^\[(.*)\]/
        .exec(line)?.[1]
        ?.trim()
        .replace(/^profile\s+/, "") ?? section;
    const [, name, value] = /^(\w+)\s*=\s*(.+)/.exec(line) ?? [];
    if (section === profile && name !== undefined && value !== undefined)
      yield [name.toLowerCase(), value.replace(/^"([^"]*)"$/, "$1")];
  }
}
