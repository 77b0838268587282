/** ~/.aws/config and ~/.aws/credentials. Libraries for INI would split a profile's name at dots. */
import type { Caller } from "../request.ts";
import { misconfigured } from "./cloud.ts";
import { ifPresent, inHome, readText, variable } from "./environment.ts";

export type Profile = Readonly<Record<string, string | undefined>>;

export function currentProfileName(caller: Caller): string {
  return variable(caller, "AWS_PROFILE", "AWS_DEFAULT_PROFILE") ?? "default";
}

/** The settings from both files. Rejects if a profile other than "default" has none. */
export async function readProfile(caller: Caller, name: string): Promise<Profile> {
  const read = async (override: string, usual: string): Promise<string> => {
    const path = await ifPresent(caller, variable(caller, override) ?? inHome(caller, usual));
    return path === undefined ? "" : readText(caller, path);
  };
  const settings = [
    ...settingsIn(await read("AWS_CONFIG_FILE", ".aws/config"), name),
    ...settingsIn(await read("AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials"), name),
  ];
  if (settings.length === 0 && name !== "default") misconfigured(`AWS's shared files have no profile ${name}`);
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
