// Writes docs/reference/http-api.md from the OpenAPI document that an agent serves.
import { anchor, code, contents, fenced, fill, item, link, page } from "./markdown.mjs";

const common = { parameters: "Common parameters", headers: "Response headers", errors: "Errors", schemas: "Schemas" };

export async function httpApiPage({ createAgent }) {
  const agent = await createAgent({ listen: "none" });
  try {
    return pageOf(await (await agent.fetch("/v1/openapi.json")).json());
  } finally {
    await agent.stop();
  }
}

function pageOf({ info, tags, paths, components }) {
  const operations = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ request: `${method.toUpperCase()} ${path}`, ...operation })),
  );
  const undescribed = operations.find(({ summary }) => summary === undefined);
  if (undescribed !== undefined) throw new Error(`${undescribed.request} has no description in plugins/openapi/topics`);
  const sections = [...tags.map(({ name }) => name), ...Object.values(common)];
  const anchors = [...sections, ...operations.map(({ summary }) => summary), ...Object.keys(components.schemas)].map(anchor);
  const repeated = anchors.find((one, at) => anchors.indexOf(one) !== at);
  if (repeated !== undefined) throw new Error(`two headings of the HTTP reference have the anchor ${repeated}`);
  return page("plugins/openapi", [
    "# The HTTP API",
    paragraphs(info.description),
    fill("The agent serves this reference as an OpenAPI 3.1 document, for API browsers and client generators:"),
    fenced("sh", "curl localhost:8500/v1/openapi.json"),
    contents(sections),
    tags.map((tag) =>
      topic(
        tag,
        operations.filter(({ tags: [name] }) => name === tag.name),
      ),
    ),
    `## ${common.parameters}`,
    Object.values(components.parameters).map(parameter).join("\n"),
    `## ${common.headers}`,
    Object.entries(components.headers)
      .map(([name, header]) => parameter({ name, ...header }))
      .join("\n"),
    `## ${common.errors}`,
    fill("Besides the statuses that it lists, any operation can fail with one of these. The body is a message in plain text."),
    components.responses.Error.description
      .split(/ (?=\d{3}: )/)
      .slice(1)
      .map(item)
      .join("\n"),
    `## ${common.schemas}`,
    fill("In an answer, a field is always present unless it is marked as optional."),
    Object.entries(components.schemas).map(([name, schema]) => [
      `### ${name}`,
      fill(schema.description ?? "Part of a request. Fields that are not needed can be left out."),
      schema.properties === undefined && fill(`Type: ${typeOf(schema)}.`),
      fields(schema),
    ]),
  ]);
}

const paragraphs = (text) => text.split("\n\n").map((paragraph) => fill(paragraph));
const nameOf = ({ $ref }) => $ref.split("/").at(-1);

function topic({ name, description }, operations) {
  const index = operations.map(({ summary, request }) => `- ${link(summary, summary)}:\n  ${code(request)}`);
  return [`## ${name}`, fill(description), index.join("\n"), operations.map(operation)];
}

function operation({ summary, request, description, parameters, requestBody, responses: { default: _, ...responses } }) {
  const own = parameters.filter(({ $ref }) => $ref === undefined);
  const shared = parameters.filter(({ $ref }) => $ref !== undefined).map(nameOf);
  const headers = Object.keys(Object.values(responses)[0].headers ?? {});
  const named = (title, names) => names.length > 0 && fill(`${link(title, title)}: ${names.map(code).join(", ")}.`);
  return [
    `### ${summary}`,
    fenced("http", request),
    paragraphs(description),
    own.length > 0 && ["**Parameters:**", own.map(parameter).join("\n")],
    named(common.parameters, shared),
    requestBody && [
      fill(`**Body${requestBody.required ? "" : " (optional)"}:** ${bodyOf(requestBody)}.`),
      fields(requestBody.content["application/json"]?.schema ?? {}),
    ],
    "**Responses:**",
    Object.entries(responses).map(response).join("\n"),
    named(common.headers, headers),
  ];
}

function parameter({ name, in: location = "query", required, schema, description }) {
  const facts =
    location === "path"
      ? ["in the path"]
      : [typeOf(schema.items ?? schema), schema.items && "repeatable", required && "required"];
  return item(`${code(name)} (${[...facts, location === "header" && "a header"].filter(Boolean).join(", ")}): ${description}`);
}

function response([status, definition]) {
  const schema = definition.content?.["application/json"]?.schema;
  const hasBody = schema !== undefined || (status === "200" && definition.content !== undefined);
  const head = item(`${status}${hasBody ? ` (${bodyOf(definition)})` : ""}: ${definition.description}`);
  return [head, fields(schema ?? {}, "  ")].filter(Boolean).join("\n");
}

function bodyOf({ content }) {
  const forms = Object.entries(content).map(([type, { schema }]) => (type === "application/json" ? typeOf(schema) : code(type)));
  return forms.join(", or ");
}

function typeOf(schema) {
  if (schema.$ref !== undefined) return link(nameOf(schema), nameOf(schema));
  if (schema.anyOf !== undefined) return schema.anyOf.map(typeOf).join(" or ");
  if (Array.isArray(schema.type))
    return schema.type.map((type) => (type === "null" ? type : typeOf({ ...schema, type }))).join(" or ");
  if (schema.enum !== undefined) return schema.enum.map((value) => code(JSON.stringify(value))).join(" or ");
  if (schema.const === true) return "flag";
  const inner = schema.items ?? schema.additionalProperties;
  if (inner?.type !== undefined || inner?.$ref !== undefined) {
    const type = typeOf(inner);
    return `${schema.items ? "list" : "map"} of ${type.includes(" or ") ? `(${type})` : type}`;
  }
  const byFormat = { "date-time": "time", "go-duration": "duration", base64: "Base64 string" };
  return byFormat[schema.format ?? schema.contentEncoding] ?? (schema.type === "array" ? "list" : (schema.type ?? "any value"));
}

/** Lists the fields of the objects in a schema that have no name of their own. */
function fields(schema, indent = "") {
  const inner = schema.anyOf ?? [schema.items, schema.additionalProperties].filter(Boolean);
  if (schema.properties === undefined)
    return inner
      .map((one) => fields(one, indent))
      .filter(Boolean)
      .join("\n");
  // Neighbours with the same type and no more to say share a line.
  const rows = [];
  for (const [name, field] of Object.entries(schema.properties)) {
    const isOptional = schema.additionalProperties === false && !schema.required?.includes(name);
    const text = `(${typeOf(field)}${isOptional ? ", optional" : ""})${field.description ? `: ${field.description}` : ""}`;
    const nested = fields(field, `${indent}  `);
    const last = rows.at(-1);
    if (last?.text === text && last.nested === nested) last.names.push(name);
    else rows.push({ names: [name], text, nested });
  }
  const line = ({ names, text }) => indented(item(`${names.map(code).join(", ")} ${text}`), indent);
  return rows
    .flatMap((row) => [line(row), row.nested])
    .filter(Boolean)
    .join("\n");
}

/** Fills an item again, so that it still fits with the indentation. */
function indented(text, indent) {
  const padding = "-".repeat(indent.length);
  return indent + fill(padding + text, `${indent}  `).slice(indent.length);
}
