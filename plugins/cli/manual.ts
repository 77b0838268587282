/**
 * The man pages, made from the same table and texts as `consul help`. scripts/server-package puts
 * them into the packages; the program itself does not contain this file.
 */
import { consulVersion, proconsulVersion } from "../../core/version.ts";
import type { LoadedCommand } from "./command.ts";
import { flagLine, flagSections } from "./command-help.ts";
import { children, type Entry, entries, isRunnable, sections } from "./command-table.ts";

/** The roff text of each page by its name, such as "consul-kv-put". `date` is like "2026-12-25". */
export async function manualPages(date: string): Promise<ReadonlyMap<string, string>> {
  const pages = new Map<string, string>();
  const add = (name: string, synopsis: string, body: readonly string[]): void => {
    const title = `.TH ${name.toUpperCase()} 1 ${date} "Proconsul ${proconsulVersion}" "Proconsul Manual"`;
    pages.set(name, [title, ".nh", ".ad l", ...section("Name", [roff(`${name} - ${synopsis}`)]), ...body, ""].join("\n"));
  };
  add("consul", "Service discovery, health checks and a store of keys", frontPage());
  for (const entry of [...entries.values()].filter(hasPage)) add(pageName(entry), entry.synopsis, await entryPage(entry));
  return pages;
}

const hasPage = (entry: Entry): boolean => isRunnable(entry) && entry.does !== "help";
const pageName = (entry: Entry): string => `consul-${entry.path.replaceAll(" ", "-")}`;

function frontPage(): string[] {
  return [
    ...section("Synopsis", ["consul <command> [options] [arguments]"]),
    ...section("Description", [`Proconsul is the Consul ${consulVersion} agent and its command line, in TypeScript.`]),
    ...sections.flatMap(({ title, commands }) => section(title, listing(commands.map((name) => entries.get(name) as Entry)))),
    ...section("Files", [
      ...item("/etc/consul.d", "The configuration of consul.service."),
      ...item("/etc/default/consul", "Its environment."),
      ...item("/var/lib/consul", "Its data."),
      ...item("/var/log/consul", "Its log files."),
    ]),
    ...section("See also", ["share/doc/proconsul/docs/guides/operating.md, below /usr or /usr/local"]),
  ];
}

async function entryPage(entry: Entry): Promise<string[]> {
  const own =
    typeof entry.does === "function"
      ? commandSections(await entry.does())
      : section("Synopsis", [roff(`consul ${entry.path} <subcommand> [options]`)]);
  return [...own, ...section("Subcommands", listing(children(entry.path))), ...section("See also", [".BR consul (1)"])];
}

function commandSections(command: LoadedCommand): string[] {
  const options = flagSections(command).flatMap(({ title, flags }) => {
    const items = flags.flatMap(([name, flag]) => item(flagLine(name, flag), flag.help));
    return section(title, items);
  });
  const examples = command.examples.flatMap(({ purpose, line }) => [".TP", roff(`${purpose}:`), bold(line)]);
  return [
    ...section("Synopsis", [roff(command.usage)]),
    ...section("Description", [roff(command.description.trim()).replaceAll("\n\n", "\n.PP\n")]),
    ...options,
    ...section("Examples", examples),
  ];
}

function listing(listed: readonly Entry[]): string[] {
  return listed.filter(hasPage).flatMap((entry) => item(`${pageName(entry)}(1)`, `${entry.synopsis}.`));
}

function section(title: string, body: readonly string[]): string[] {
  return body.length === 0 ? [] : [`.SH ${title.toUpperCase()}`, ...body];
}

const item = (term: string, meaning: string): string[] => [".TP", bold(term), roff(meaning)];
const bold = (text: string): string => `\\fB${roff(text)}\\fR`;

/** roff would print typographic forms of these, which a shell does not understand when pasted. */
const escapes: Readonly<Record<string, string>> = {
  "\\": "\\e",
  "-": "\\-",
  "'": "\\(aq",
  "`": "\\(ga",
  "~": "\\(ti",
  "^": "\\(ha",
};

/** Escapes text. A line that began with a dot would be a command. */
function roff(text: string): string {
  return text.replace(/[\\\-'`~^]/g, (character) => escapes[character] as string).replace(/^\./gm, "\\&.");
}
