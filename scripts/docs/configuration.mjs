// docs/reference/configuration.md: the keys of the agent, of services and of checks, and flags.
import { readDescriptions } from "./descriptions.mjs";
import { code, contents, fenced, fill, item, link, page, plain } from "./markdown.mjs";

const introduction = [
  "# Configuration",
  fill(`An agent reads files in HCL or JSON, which \`-config-file\` and \`-config-dir\` name, and flags. This page writes the
    path of a key with dots: \`ports.http\` is \`http\` in the block \`ports\`. A file must use the blocks,
    not the dots. \`[]\` marks a list of blocks, and \`*\` stands
    for any name. Files must be UTF-8. An unknown key is an error, and so is a key that one file repeats with a different value,
    also under an old name. In JSON, a key with the value \`null\` counts as not set, so its default applies.
    \`consul validate\` checks files without starting an agent.`),
  fenced(
    "hcl",
    `data_dir   = "/var/lib/consul"
bind_addr  = "{{ GetPrivateIP }}"
retry_join = ["10.0.0.1", "10.0.0.2"]

ports {
  http = 8500
}

service {
  name = "web"
  port = 3000
  check {
    http     = "http://localhost:3000/health"
    interval = "10s"
  }
}`,
  ),
  fill(`Files are read in the order of the command line. For a single value, a later file overrides an earlier one,
    a flag overrides all files, and \`-hcl\` overrides flags. Lists are concatenated, and maps are merged by key. A duration is a string such as \`"500ms"\`
    or \`"1h30m"\`. An address may be a template, as in the example.`),
  fill(`\`consul reload\` and SIGHUP apply the keys that are marked as reloadable. All others need a restart.`),
  fill(
    "The blocks [`snapshot_schedule`](../guides/backup.md#back-up-on-a-schedule) and [`kubernetes_sync`](../guides/kubernetes-sync.md) belong to plugins, and their guides have the keys.",
  ),
];

const typeNames = {
  string: "String",
  bool: "Boolean",
  int: "Integer",
  uint: "Unsigned integer",
  uint64: "Unsigned integer",
  float: "Number",
  duration: "Duration",
  strings: "List of strings",
  map: "Map of strings",
  data: "Object",
  listMap: "Map of lists of strings",
  object: "Block",
  objects: "List of blocks",
  check: "Check definition",
  checks: "List of check definitions",
  service: "Service definition",
  services: "List of service definitions",
};

const prefaces = {
  "Older names": "Files for earlier releases of Consul have these keys. They still work.",
  "Service definitions": `A block \`service\`, and each element of \`services\`, has these keys. A reload applies all of them.`,
  "Check definitions": `A block \`check\`, and each element of \`checks\`, has these keys, both at the top of a file and in a
    service. One of \`http\`, \`tcp\`, \`udp\`, \`grpc\`, \`h2ping\`, \`args\`, \`os_service\`, \`type\`, \`ttl\`, \`alias_service\` and
    \`alias_node\` decides the kind of the check. A reload applies all keys.`,
  "Keys without effect": `The agent accepts these keys, so that files for Consul load.
    [Differences from Consul](differences.md#keys-without-effect) gives the reasons.`,
};

export function configurationPage(tables) {
  const sections = allSections(tables);
  const rows = new Map([...agentRows(tables), ...definitionRows(tables)].map((row) => [row.key, row]));
  const linked = (text, own) =>
    text.replace(/`([^`]+)`/g, (span, key) => (rows.has(key) && key !== own && /[._]/.test(key) ? link(span, key) : span));
  return page("the code and scripts/docs/descriptions", [
    introduction,
    contents([...sections.map(({ title }) => title), "Flags"]),
    sections.map(({ title, entries }) => [
      `## ${title}`,
      title in prefaces && fill(prefaces[title]),
      entries.map(([key, text]) => [`### ${code(key)}`, fill(linked(text, key)), fill(facts(rows.get(key), text, tables))]),
    ]),
    flagsSection(tables),
  ]);
}

/** Returns the rows of the agent's keys and of definitions, each with its `text`. */
export function describedRows(tables) {
  const texts = new Map(allSections(tables).flatMap(({ entries }) => entries));
  const withText = (row) => ({ ...row, text: texts.get(row.key) });
  return { agent: agentRows(tables).map(withText), definitions: definitionRows(tables).map(withText) };
}

function allSections(tables) {
  const own = agentRows(tables);
  const definitions = definitionRows(tables);
  const olderNames = new Map([...tables.renamedKeys].map(([later, older]) => [older, `Another name of ${code(later)}.`]));
  const described = (name, rows) =>
    readDescriptions(name, {
      known: rows.map(({ key }) => key),
      required: rows.filter((row) => hasEffect(row) && !olderNames.has(row.key)).map(({ key }) => key),
    });
  const keys = described("keys", own);
  const at = keys.findIndex(({ title }) => title === "Older names");
  keys[at].entries.push(...olderNames);
  const sections = keys.toSpliced(at, 0, ...described("definitions", definitions));
  const shown = new Set(sections.flatMap(({ entries }) => entries.map(([key]) => key)));
  const rest = [...own, ...definitions].filter(({ key }) => !shown.has(key)).map((row) => [row.key, whyIgnored(row, tables)]);
  return [...sections, { title: "Keys without effect", entries: rest.sort(([left], [right]) => (left < right ? -1 : 1)) }];
}

/** core/config/plugins.ts reads this key before the table of keys applies. */
const pluginsRow = { key: "plugins", type: "object", reloadable: false, status: "built", flag: "plugin" };

/** Both names of a renamed key have the same default. */
function agentRows({ configKeys, renamedKeys }) {
  const defaultOf = (key) => configKeys.find((row) => row.key === key).default;
  return [...configKeys.map((row) => ({ ...row, default: defaultOf(renamedKeys.get(row.key) ?? row.key) })), pluginsRow];
}

function definitionRows({ serviceKeys, checkKeys }) {
  return Object.entries({ service: serviceKeys, check: checkKeys }).flatMap(([block, rows]) =>
    rows.map((row) => ({ ...row, key: `${block}.${row.key}`, status: row.ignored ? "ignored" : "built" })),
  );
}

const hasEffect = ({ status }) => status === "built" || status === "renamed";

function whyIgnored({ key, status }, { unsupportedKeyGroups, warnEnterprise }) {
  switch (status) {
    case "unsupported":
      return `A value that asks for the feature gets the warning "${plain(unsupportedKeyGroups.find(({ keys }) => keys.includes(key)).missing)}".`;
    case "idle":
      return "Ignored, because it tunes a feature that the agent does not have.";
    case "fixed":
      return "Ignored, because it is an internal setting of Consul.";
    case "ignored":
      return "Ignored with a warning.";
    case "enterprise": {
      const warnings = [];
      warnEnterprise(new Map([[key, true]]), warnings);
      return `Ignored${warnings.length > 0 ? " with a warning" : ""}, because it belongs to Consul Enterprise.`;
    }
    default:
      throw new Error(`scripts/docs/configuration.mjs does not know the status "${status}" of ${key}`);
  }
}

function facts(row, text, { devSettings, renamedKeys }) {
  const value = (given) => code(JSON.stringify(given));
  const inDevMode = devSettings.get(renamedKeys.get(row.key) ?? row.key);
  const isEmpty = row.default === "" || typeof row.default === "object";
  // The text names a default that depends on other keys or on the machine.
  const empty = !/\bdefault\b(?![_`.])/.test(text) && "empty by default";
  const ofEffect = [
    row.default !== undefined && (isEmpty ? empty : `default ${value(row.default)}`),
    inDevMode !== undefined && `${value(inDevMode)} with \`-dev\``,
    row.reloadable !== undefined && (row.reloadable ? "reloadable" : "needs a restart"),
  ];
  const names = [row.flag && `flag ${code(`-${row.flag}`)}`, row.aliases && `also spelled ${row.aliases.map(code).join(", ")}`];
  return `*${[typeNames[row.type], ...(hasEffect(row) ? ofEffect : []), ...names].filter(Boolean).join("; ")}.*`;
}

function flagsSection({ AGENT_FLAGS }) {
  const flags = AGENT_FLAGS.map(({ name, key, help }) =>
    item(key === undefined ? `${code(`-${name}`)}: ${plain(help)}` : `${code(`-${name}`)} sets ${link(code(key), key)}.`),
  );
  const preface = `Most flags of ${link("`consul agent`", "consul agent", "commands.md")} set a key. The flag of a list or a map
    may be given several times.`;
  return ["## Flags", fill(preface), flags.join("\n")];
}
