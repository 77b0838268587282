import { readManifest } from "../packaging/manifest.mjs";

const prefix = "check:";
const scripts = Object.entries<string>(readManifest().scripts);

/** The command lines of the static checks, by name. They are the scripts `check:NAME`. */
export const gates: Readonly<Record<string, string>> = Object.fromEntries(
  scripts.filter(([script]) => script.startsWith(prefix)).map(([script, command]) => [script.slice(prefix.length), command]),
);
