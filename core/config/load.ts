/**
 * The entry point of core/config: how files, fragments and flags become one checked
 * {@link AgentConfig}.
 *
 *   built-in defaults ─▶ -dev defaults ─▶ list flags ─▶ files and directories, as given ─▶ other flags ─▶ -hcl fragments ─▶ fixed values
 *        each source:  text ── core/formats/hcl, core/formats/go/json.ts ──▶ values ── schema/decode.ts ──▶ settings
 *        all together: ── schema/merge.ts ──▶ settings ── build.ts ──▶ AgentConfig ── validate.ts ──▶ accepted
 *
 *   schema/      the keys, their defaults, and those that are unsupported
 *   addresses/   go-sockaddr templates, and the choice of an address
 *
 * Sources are merged in that order: lists are concatenated, maps are merged by key, and of single
 * values the last one wins. The order and the error texts are Consul's. The scripts in
 * tests/cases/config test all this; their expected results were recorded from Consul itself.
 */

import { fileText } from "../base/bytes.ts";
import { AgentError, messageOf } from "../base/errors/errors.ts";
import { isObject } from "../base/objects/json.ts";
import { parseJsonFile } from "../formats/go/json.ts";
import type { KeyPositions } from "../formats/go/source-errors.ts";
import { formatMultiError } from "../formats/go/text.ts";
import { type HclObject, parseHcl, sourceCharactersMax } from "../formats/hcl/hcl.ts";
import type { Host } from "../ports/host.ts";
import { expandEmbeddedAddress } from "./addresses/addresses.ts";
import { buildConfig } from "./build.ts";
import type { AgentConfig } from "./config.ts";
import { expandCheckAddresses, expandServiceAddresses } from "./definition-addresses.ts";
import { type FileDefinitions, validateUniqueIds } from "./definitions/repeated-ids.ts";
import { checkFromFile, serviceFromFile } from "./definitions-from-file.ts";
import { type Origin, withOrigins } from "./origins.ts";
import { type PluginEntry, pluginOfFlag, readPlugins } from "./plugins.ts";
import { type DecodedConfig, decodeConfig, type Settings } from "./schema/decode.ts";
import { defaultSettings, devSettings, fixedSettings } from "./schema/defaults.ts";
import { renamedKeys } from "./schema/keys.ts";
import { mergeSettings } from "./schema/merge.ts";
import { supersededValueErrors } from "./schema/superseded.ts";
import { reportUnsupported, warnEnterprise } from "./schema/unsupported.ts";
import { validateConfig } from "./validate.ts";

/**
 * Everything on the command line that concerns the configuration. Built by
 * core/config/flags.ts.
 */
export interface ConfigSources {
  /** `-dev`. */
  readonly devMode: boolean;
  /** Flags that may be repeated. They are merged before the files. */
  readonly lists: Settings;
  /** All other flags. They are merged after the files. */
  readonly scalars: Settings;
  /** Files and directories in the order of the command line. */
  readonly files: readonly string[];
  /** `-config-format`. "" chooses the format by each file's extension. */
  readonly format: string;
  /** `-plugin`. */
  readonly plugins?: readonly string[];
  /** `-hcl`. */
  readonly fragments: readonly string[];
  /**
   * Errors in `fragments` speak of this instead of a flag. Used by embedding, which has no flags.
   */
  readonly fragmentsName?: string;
  /**
   * Top-level keys that belong to plugins. {@link AgentConfig.sections} holds their values as they
   * were written.
   */
  readonly sections?: readonly string[];
  /**
   * For the `validate` command, which redeems no join code, and may lack the agent's environment.
   */
  readonly validateOnly?: boolean;
  /**
   * Makes port 0 mean "any free port" instead of "disabled". Used by embedding and tests; Consul
   * has no such setting.
   */
  readonly freePorts?: boolean;
  /**
   * Lets an agent without `data_dir` keep everything in memory, with the timing of production. In
   * dev mode, a server always begins a cluster of its own. Used by embedding; Consul has no such
   * setting.
   */
  readonly inMemory?: boolean;
  /** The embedding program stores the data itself, so `data_dir` is a name and not a directory. */
  readonly hasOwnStorage?: boolean;
  /** Replaces some of the built-in defaults, and of those of the dev mode. */
  readonly defaults?: Settings;
  /** Adds defaults that depend on what the sources say, such as those of a join code. */
  readonly defaultsFor?: (given: Settings) => Promise<Settings>;
}

/** The part of {@link Host} that reading a configuration needs. */
export type ConfigHost = Pick<
  Host,
  "readFile" | "stat" | "readDirectory" | "interfaces" | "allInterfaces" | "hostname" | "fileDescriptorsMax"
> &
  Partial<Pick<Host, "env" | "readLink" | "withSlashes">>;

/** No flags and no files. Callers spread it and add their own. */
export const emptySources: ConfigSources = {
  devMode: false,
  lists: new Map(),
  scalars: new Map(),
  files: [],
  format: "",
  fragments: [],
};

type Format = "hcl" | "json";

interface Source {
  readonly name: string;
  readonly content: string;
  /** False for a fragment, whose text may have been generated. */
  readonly isFile: boolean;
  readonly format: Format;
}

/**
 * Rejects with `AgentError("config-invalid")`. The text is Consul's, without the "==> " that the
 * command line puts in front.
 */
export async function loadConfig(sources: ConfigSources, host: ConfigHost): Promise<AgentConfig> {
  if (sources.format !== "" && sources.format !== "hcl" && sources.format !== "json") {
    throw refuse("config: -config-format must be either 'hcl' or 'json'");
  }
  const warnings: string[] = [];
  const { files, skipped } = await readSources(sources, host);
  const fragments = sources.fragments.map(
    (content, at): Source => ({
      name: sources.fragmentsName ?? `flags-${at}.hcl`,
      content,
      isFile: false,
      format: "hcl",
    }),
  );
  const plugins: PluginEntry[] = [];
  const definitions: FileDefinitions[] = [];
  const decode = (source: Source): Origin => {
    const decoded = decodeSource(source, sources.sections ?? [], warnings);
    for (const entry of decoded.plugins) plugins.push(source.isFile ? { ...entry, namedIn: source.name } : entry);
    // `buildConfig` finds these errors too, but no longer knows the file.
    const errors: string[] = [];
    definitions.push(definitionsOf(source.name, decoded.settings, errors));
    if (source.isFile && errors.length > 0) throw refuse(`failed to parse ${source.name}: ${formatMultiError(errors)}`);
    return { settings: decoded.settings, file: source.isFile ? source.name : undefined, keyPositions: decoded.keyPositions };
  };

  const origins: readonly Origin[] = [
    { settings: sources.lists },
    ...files.map(decode),
    { settings: underKnownNames(sources.scalars) },
    ...fragments.map(decode),
  ];
  const given = mergeSettings(origins.map(({ settings }) => settings));
  warnings.unshift(...warningsAbout(skipped, given, host));
  const brought = (await sources.defaultsFor?.(given)) ?? new Map();
  const merged = mergeSettings([
    defaultSettings,
    sources.devMode ? devSettings : new Map(),
    sources.defaults ?? new Map(),
    brought,
    given,
    fixedSettings,
  ]);
  warnEnterprise(given, warnings);

  // A join code brings a data directory.
  const { validateOnly = false, inMemory = validateOnly && Boolean(given.get("join_code")) } = sources;
  const { hasOwnStorage = false } = sources;
  let config: AgentConfig;
  try {
    const built = buildConfig(merged, {
      host,
      devMode: sources.devMode,
      validateOnly,
      freePorts: sources.freePorts ?? false,
      sections: sources.sections ?? [],
      plugins: [...plugins, ...(sources.plugins ?? []).map(pluginOfFlag)],
      warnings,
    });
    config = convertSingleExpectedServer(built, warnings);
    await validateConfig(config, { settings: merged, host, warnings, validateOnly, inMemory, hasOwnStorage });
  } catch (error) {
    throw withOrigins(error, origins);
  }

  const repeatedId = validateUniqueIds(definitions);
  if (repeatedId !== undefined) throw refuse(repeatedId);
  reportUnsupported(given, warnings);
  warnAboutRatesWithoutMode(config, given, warnings);
  // A replica may share its configuration with the voters, and waits for them in any case.
  if (config.readReplica) return { ...config, bootstrapExpect: 0, warnings };
  return { ...config, warnings };
}

/** Consul converts this before it validates, so `-dev -bootstrap-expect=1` is valid. */
function convertSingleExpectedServer(config: AgentConfig, warnings: string[]): AgentConfig {
  if (config.bootstrapExpect !== 1) return config;

  warnings.push("BootstrapExpect is set to 1; this is the same as Bootstrap mode.");
  return { ...config, bootstrap: true, bootstrapExpect: 0 };
}

/**
 * Reads the services and checks of one file, for `services register FILE`. Adds a warning for each
 * part that has no effect. Rejects as {@link loadConfig} does.
 */
export async function loadDefinitionsFromFile(
  path: string,
  host: Pick<Host, "readFile" | "interfaces" | "allInterfaces">,
  warnings: string[] = [],
): Promise<FileDefinitions> {
  let content: string;
  try {
    content = fileText(await host.readFile(path, { checksLinks: false }), path);
  } catch (error) {
    throw refuse(messageOf(error), error);
  }
  const { settings } = decodeSource(
    { name: path, content, isFile: true, format: path.endsWith(".json") ? "json" : "hcl" },
    [],
    warnings,
  );
  const errors: string[] = [];
  const { services, checks } = definitionsOf(path, settings, errors);
  const fill = (key: string, text: string): string => expandEmbeddedAddress(key, text, host, errors);
  const definitions = {
    file: path,
    services: services.map((service) => expandServiceAddresses(service, fill)),
    checks: checks.map((check) => expandCheckAddresses(check, fill)),
  };
  if (errors.length > 0) throw refuse(`failed to parse ${path}: ${formatMultiError(errors)}`);
  return definitions;
}

function definitionsOf(file: string, settings: Settings, errors: string[]): FileDefinitions {
  const elements = (key: string) => (settings.get(key) ?? []) as readonly Settings[];
  return {
    file,
    services: elements("services").map((service) => serviceFromFile(service, errors)),
    checks: elements("checks").map((check) => checkFromFile(check, errors)),
  };
}

async function readSources(sources: ConfigSources, host: ConfigHost) {
  const files: Source[] = [];
  const skipped: string[] = [];
  for (const path of sources.files) {
    const found = await configFilesAt(path, host, sources.format === "" ? undefined : (sources.format as Format));
    for (const { name, format } of found.files) files.push({ name, format, isFile: true, content: await read(name, host) });
    skipped.push(...found.skipped);
  }
  return { files, skipped };
}

/** An explicit `mode = "disabled"` is the usual way to switch the limits off for a while. */
function warnAboutRatesWithoutMode({ limits }: AgentConfig, given: Settings, warnings: string[]): void {
  const { readRate, writeRate } = limits.requestLimits;
  const hasRate = Number.isFinite(readRate) || Number.isFinite(writeRate);
  if (hasRate && !given.get("limits.request_limits.mode"))
    warnings.push('limits.request_limits: the rates have no effect without mode. Set it to "enforcing" or "permissive"');
}

/** Leaves out the certificates and keys in use, or the warning would suggest that TLS is off. */
function warningsAbout(skipped: readonly string[], given: Settings, host: ConfigHost): readonly string[] {
  const bare = (path: unknown): string => (host.withSlashes?.(String(path)) ?? String(path)).replace(/^\.\/+|(?<=\/)\/+/g, "");
  const used = [...given].filter(([key]) => /\b(ca|cert|key)_file$/.test(key)).map(([, path]) => bare(path));
  return skipped.filter((file) => !used.includes(bare(file))).map(skippedFileWarning);
}

export function skippedFileWarning(file: string): string {
  return `skipping file ${file}, extension must be .hcl or .json, or config format must be set`;
}

interface ConfigFiles {
  readonly files: readonly Pick<Source, "name" | "format">[];
  /** The files of a directory whose format is unknown. */
  readonly skipped: readonly string[];
}

/**
 * Returns the file at `path`, or the files of that directory sorted by name. Does not descend into
 * subdirectories. Rejects if `path` itself is a file of an unknown format, because an agent that
 * skipped it might run without its ACLs or TLS.
 */
export async function configFilesAt(path: string, host: ConfigHost, givenFormat?: Format): Promise<ConfigFiles> {
  const stat = await host.stat(path);
  if (stat === undefined) throw refuse(`config: Open failed on ${path}. open ${path}: no such file or directory`);

  if (stat.kind !== "directory") {
    const format = givenFormat ?? formatOf(path);
    if (format === undefined)
      throw refuse(`file ${path} has unknown extension; must be .hcl or .json, or config format must be set`);
    return { files: [{ name: path, format }], skipped: [] };
  }

  const files: Pick<Source, "name" | "format">[] = [];
  const skipped: string[] = [];
  for (const entry of await host.readDirectory(path)) {
    const name = `${path.replace(/\/+$/, "")}/${entry}`;
    if ((await host.stat(name))?.kind === "directory") continue;

    const format = givenFormat ?? (await formatBehindLinks(name, host));
    if (format === undefined) skipped.push(name);
    else files.push({ name, format });
  }
  return { files, skipped };
}

/** The limit of Linux. */
const linksMax = 40;

/** A link without an extension has the format of its target, which may be another link. */
async function formatBehindLinks(path: string, host: ConfigHost): Promise<Format | undefined> {
  let current = path;
  for (let links = 0; links < linksMax && formatOf(current) === undefined; links++) {
    const target = await host.readLink?.(current);
    if (target === undefined) break;

    const isAbsolute = /^([a-z]:)?[\\/]/i.test(target);
    current = isAbsolute ? target : current.replace(/[^\\/]*$/, "") + target;
  }
  return formatOf(current);
}

async function read(path: string, host: ConfigHost): Promise<string> {
  const bytes = await host.readFile(path, { checksLinks: false }).catch((error: unknown) => {
    throw refuse(`config: failed to read ${path}: ${messageOf(error)}`, error);
  });
  return fileText(bytes, path);
}

function formatOf(path: string): Format | undefined {
  if (path.endsWith(".hcl")) return "hcl";
  return path.endsWith(".json") ? "json" : undefined;
}

/**
 * Explains the error after `npm install` in a configuration directory. Such files are not skipped,
 * because package.json may just as well define a service with the name "package".
 */
function packageFileAdvice(path: string): string {
  const isPackageFile = /(?:^|[\\/])(?:package|package-lock|npm-shrinkwrap|deno)\.json$/.test(path);
  if (!isPackageFile) return "";

  return (
    "\nEvery .json file in a configuration directory is read as configuration. If a package manager wrote this one, " +
    'move its files and node_modules into the subdirectory "plugins", and name each plugin as "./plugins/node_modules/NAME"'
  );
}

function decodeSource(
  source: Source,
  sections: readonly string[],
  warnings: string[],
): Pick<DecodedConfig, "settings" | "keyPositions"> & { readonly plugins: readonly PluginEntry[] } {
  const failed = (error: string): AgentError =>
    refuse(`failed to parse ${source.name}: ${error}${packageFileAdvice(source.name)}`);
  const parsedPositions: KeyPositions = new WeakMap();
  let raw: HclObject;
  let plugins: readonly PluginEntry[];
  try {
    raw = parseSource(source, source.isFile ? parsedPositions : undefined);
    const named = raw["plugins"];
    delete raw["plugins"];
    plugins = named === undefined || named === null ? [] : readPlugins(named);
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    throw failed(error.message);
  }
  const { settings, errors, unknown, positions, keyPositions, ignored } = decodeConfig(raw, {
    format: source.format,
    sections,
    positions: parsedPositions,
  });
  const located = (problem: string): string => {
    const position = positions.get(problem);
    return position === undefined ? problem : `${problem} (at ${position.line}:${position.column})`;
  };
  if (errors.length > 0)
    throw failed(`${errors.length} error(s) decoding:\n\n${errors.map((error) => `* ${located(error)}`).join("\n")}`);
  const refused = unknown.filter((key) => key !== "acl_enforce_version_8");
  if (refused.length < unknown.length) warnings.push('config key "acl_enforce_version_8" is deprecated and should be removed');
  if (refused.length > 0) throw failed(formatMultiError(refused.map((key) => `${unknownKeyReason(key)} ${located(key)}`)));
  for (const key of ignored) warnings.push(`${key}: has no effect in this agent`);
  const dropped = supersededValueErrors(settings);
  if (dropped.length > 0) throw failed(formatMultiError(dropped));
  return { settings: gatherSingles(underKnownNames(settings)), keyPositions, plugins };
}

/**
 * Copies the values of renamed keys to the names that the rest of core/config knows. If a
 * source has both names, an empty value does not replace the other.
 */
function underKnownNames(settings: Settings): Settings {
  for (const [later, known] of renamedKeys) {
    const value = settings.get(later);
    if (value === undefined || (value === "" && settings.has(known))) continue;
    settings.set(known, value);
  }
  return settings;
}

/**
 * Moves `service` into the list `services`, and `check` into `checks`. Otherwise the `service` of a
 * later source would replace that of an earlier one.
 */
function gatherSingles(settings: Settings): Settings {
  for (const [single, list] of [
    ["service", "services"],
    ["check", "checks"],
  ] as const) {
    const one = settings.get(single);
    if (one === undefined) continue;
    settings.delete(single);
    settings.set(list, [...((settings.get(list) ?? []) as readonly Settings[]), one as Settings]);
  }
  return settings;
}

function parseSource({ content, format }: Source, positions: KeyPositions | undefined): HclObject {
  if (content.length > sourceCharactersMax) throw refuse(`larger than ${sourceCharactersMax} bytes`);
  if (format === "hcl") return parseHcl(content, positions);
  if (content.trim() === "") return {};

  const value = parseJsonFile(content, positions) ?? {};
  if (!isObject(value)) throw refuse('the file must hold one JSON object, such as { "data_dir": "/var/lib/consul" }');
  return value as HclObject;
}

function refuse(message: string, cause?: unknown): AgentError {
  return new AgentError("config-invalid", { message, cause });
}

const enterpriseServiceKey =
  /(?:^|\.)(?:services?|sidecar_service)(?:\[\d+\])?\.(?:ai|proxy\.upstreams(?:\[\d+\])?\.destination_port)$/;

function unknownKeyReason(key: string): string {
  return enterpriseServiceKey.test(key) ? "this feature of Consul Enterprise is left out:" : "invalid config key";
}
