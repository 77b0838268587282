// docs/reference/metrics.md. The metrics are found in the sources, as calls of the port `Metrics`.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { sources } from "../gates/sources.mjs";
import { installTool } from "../setup/tools.mjs";
import { readDescriptions } from "./descriptions.mjs";
import { code, contents, fill, link, page } from "./markdown.mjs";

// This needs the compiler API of TypeScript 6, which TypeDoc brings. With `import`, Node would
// first search the compiler's 9 MB for exports, which takes seconds.
const ts = createRequire(join(await installTool("typedoc"), "package.json"))("typescript");

const key = (name) => link(code(name), name, "configuration.md");

const introduction = [
  "# Metrics",
  fill(`\`/v1/agent/metrics\` returns an agent's metrics for the last complete interval of 10 seconds. With
    ${key("telemetry.prometheus_retention_time")}, \`/v1/agent/metrics?format=prometheus\` returns them for Prometheus. The
    agent can also send them to [statsd, statsite and DogStatsD](configuration.md#telemetry).`),
  fill(`A counter adds up events, and a gauge holds its latest value. A sample records single measurements, and Prometheus
    gets it as a summary. Times are in milliseconds. A metric appears when it gets its first value.`),
  fill(`Names, types, units and labels are those of Consul 2.1, so its dashboards and alerts keep working.
    ${link("A few of its metrics", "Absent metrics")} are absent.`),
  fill(`Every name begins with ${key("telemetry.metrics_prefix")}, which this page leaves out: \`raft.apply\` is
    \`consul.raft.apply\`, and \`consul_raft_apply\` in Prometheus. Set ${key("telemetry.disable_hostname")}, or the names of
    gauges also have the host name once Prometheus or another receiver is configured.`),
];

const typeNames = { counter: "Counter", gauge: "Gauge", sample: "Sample" };

export function metricsPage() {
  const found = sources(["core", "adapters", "plugins"], /\.ts$/).flatMap(metricsIn);
  const metrics = new Map(found.map((metric) => [metric.name, metric]));
  const sections = readDescriptions("metrics", { known: [...metrics.keys()] });
  const facts = ({ name, type, labels }) => {
    const labelled = labels.length === 0 ? "" : `; label${labels.length > 1 ? "s" : ""} ${labels.map(code).join(", ")}`;
    return `*${typeNames[type]}${labelled}; in Prometheus ${code(`consul_${name.replace(/[.-]/g, "_")}`)}.*`;
  };
  const appendix = readFileSync("scripts/docs/descriptions/metrics-appendix.md", "utf8").trim();
  return page("the code and scripts/docs/descriptions", [
    introduction,
    contents([...sections.map(({ title }) => title), ...[...appendix.matchAll(/^## (.*)/gm)].map(([, title]) => title)]),
    sections.map(({ title, entries }) => [
      `## ${title}`,
      entries.map(([name, text]) => [`### ${code(name)}`, fill(text), fill(facts(metrics.get(name)))]),
    ]),
    appendix,
  ]);
}

/** Gossip's table of members has a method `sample`, too. Its first argument is a count. */
function metricsIn({ file, text }) {
  if (!/\.(?:counter|gauge|sample)\(/.test(text)) return [];
  const nodes = descendants(ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true));
  const calls = nodes.filter(ts.isCallExpression);
  return calls.flatMap(({ expression: callee, arguments: [name, labels] }) => {
    if (!ts.isPropertyAccessExpression(callee) || !Object.hasOwn(typeNames, callee.name.text)) return [];
    if (!/metrics$/i.test(callee.expression.getText()) && !ts.isStringLiteralLike(name) && !ts.isTemplateExpression(name))
      return [];
    return spellings(name, calls).map((each) => ({ name: each, type: callee.name.text, labels: labelNames(labels, nodes) }));
  });
}

function descendants(node) {
  const all = [node];
  for (const each of all) ts.forEachChild(each, (child) => void all.push(child));
  return all;
}

/**
 * The names that an expression can have. A parameter stands for the literals that this file passes
 * to its function. Any other variable becomes `<variable>`.
 */
function spellings(node, calls) {
  if (ts.isStringLiteralLike(node)) return [node.text];
  if (ts.isTemplateExpression(node))
    return node.templateSpans.reduce(
      (heads, { expression, literal }) =>
        heads.flatMap((head) => spellings(expression, calls).map((middle) => head + middle + literal.text)),
      [node.head.text],
    );
  const variable = node.getText();
  const indexIn = (owner) => owner.parameters?.findIndex(({ name }) => name.getText() === variable) ?? -1;
  const owner = ts.findAncestor(node, (each) => indexIn(each) >= 0);
  const ownerName = (owner?.name ?? owner?.parent.name)?.getText();
  const passed = calls
    .filter(({ expression }) => expression.getText().replace(/^this\./, "") === ownerName)
    .map((call) => call.arguments[indexIn(owner)]);
  const isKnown = passed.length > 0 && passed.every(ts.isStringLiteralLike);
  return isKnown ? passed.map(({ text }) => text) : [`<${/\w*$/.exec(variable)[0]}>`];
}

function labelNames(labels, nodes) {
  if (labels === undefined) return [];
  const declared = nodes.filter((node) => ts.isVariableDeclaration(node) && node.name.getText() === labels.getText());
  const literal = declared.length === 1 ? declared[0].initializer : labels;
  if (!ts.isObjectLiteralExpression(literal))
    throw new Error(
      `${labels.getSourceFile().fileName}: cannot tell the labels in "${labels.getText()}"; write them as a literal`,
    );
  // A spread holds the labels that only some series have.
  return literal.properties.flatMap((property) =>
    ts.isSpreadAssignment(property)
      ? descendants(property)
          .filter(ts.isPropertyAssignment)
          .map(({ name }) => name.text)
      : [property.name.text],
  );
}
