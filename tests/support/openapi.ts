/** Compares requests and answers with the OpenAPI document. Runs tests/cases/openapi/tour.txt. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Ajv2020 } from "ajv/dist/2020.js";
import type { Fetch } from "./acl.ts";
import { createAgent } from "./embedded.ts";
import { testIssuer } from "./jwt.ts";
import { root } from "./system.ts";
import { waitFor } from "./wait-limit.ts";

type Content = Readonly<Record<string, { readonly schema: object }>>;
type Reference = { readonly $ref: string };
type Parameter = { readonly name: string; readonly in: string; readonly required?: boolean };
type Response = { readonly content?: Content; readonly headers?: Readonly<Record<string, unknown>> };

export interface Operation {
  readonly tags: readonly string[];
  readonly summary?: string;
  readonly operationId?: string;
  readonly "x-acl": string;
  readonly "x-needs"?: unknown;
  readonly parameters: readonly (Parameter | Reference)[];
  readonly requestBody?: { readonly required: boolean; readonly content: Content };
  readonly responses: Readonly<Record<string, Response>>;
}

export type Document = {
  readonly info: { readonly description: string };
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: {
    readonly parameters: Readonly<Record<string, Parameter>>;
    readonly schemas: Readonly<Record<string, object>>;
  };
};

export interface Reply {
  readonly status: number;
  /** The names are in lower case. */
  readonly headers: ReadonlyMap<string, string>;
  /** Undefined for a stream. */
  readonly body: string | undefined;
}

/** The document of an agent with all built-in plugins, or with those that `options` give it. */
export async function servedDocument(options: Parameters<typeof createAgent>[0] = {}): Promise<Document> {
  const agent = await createAgent(options);
  try {
    return (await (await agent.fetch("/v1/openapi.json")).json()) as Document;
  } finally {
    await agent.stop();
  }
}

/** The statuses that the default response names. */
const generalErrors = [400, 401, 403, 413, 429, 500, 501];

const formats = {
  "date-time": /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/,
  "go-duration": /^-?(\d+(\.\d+)?(ns|µs|us|ms|s|m|h))+$/,
  int64: true,
  uint64: true,
  binary: true,
} as const;

export class Contract {
  /** By request, such as "GET /v1/kv/{key}". */
  readonly operations: ReadonlyMap<string, Operation>;
  readonly #document: Document;
  readonly #ajv = new Ajv2020({ formats, keywords: ["paths", "components"], allowUnionTypes: true, inlineRefs: false });

  constructor(document: Document) {
    this.#document = document;
    this.#ajv.addSchema({ paths: document.paths, components: document.components }, "api");
    this.operations = new Map(
      Object.entries(document.paths).flatMap(([path, methods]) =>
        Object.entries(methods).map(([method, operation]) => [`${method.toUpperCase()} ${path}`, operation] as const),
      ),
    );
  }

  /** Finds the key of `operations` for a request. The template with the most fixed text wins. */
  find(method: string, target: string): string | undefined {
    const request = `${method} ${target.split("?")[0]}`;
    const fixed = (key: string): number => key.replace(/\{\w+\}/g, "").length;
    const matching = [...this.operations.keys()].filter((key) => new RegExp(`^${key.replace(/\{\w+\}/g, ".*")}$`).test(request));
    return matching.sort((left, right) => fixed(right) - fixed(left) || left.length - right.length)[0];
  }

  responseFlaws(key: string, { status, headers, body }: Reply): readonly string[] {
    const operation = this.operations.get(key) as Operation;
    const type = headers.get("content-type")?.split(";")[0] ?? "";
    const response = operation.responses[status];
    if (response === undefined)
      return generalErrors.includes(status) && type !== "application/json" ? [] : [`the status ${status} is not described`];
    const everywhere = this.#document.info.description.match(/(?<=has the header `)[\w-]+/g) ?? [];
    const described = [...everywhere, ...Object.keys(response.headers ?? {})].map((name) => name.toLowerCase());
    const flaws = [...headers.keys()]
      .filter((name) => /^(?:x-consul-|x-cache$|age$)/.test(name) && !described.includes(name))
      .map((name) => `the header ${name} is not described`);
    // An empty value, an empty error and the log have no type.
    if (type === "") return status < 400 && body === "" && response.content?.["application/json"] ? ["there is no JSON"] : flaws;
    if (response.content?.[type] === undefined) return [...flaws, `the type ${type} is not described`];
    if (type !== "application/json" || body === undefined) return flaws;
    return [...flaws, ...this.#jsonFlaws(key, `responses/${status}`, body)];
  }

  requestFlaws(key: string, target: string, body: string): readonly string[] {
    const { requestBody } = this.operations.get(key) as Operation;
    const described = this.queryParameters(key);
    const sent = new URLSearchParams(target.split("?")[1]);
    return [
      ...[...sent.keys()].filter((name) => !described.some((one) => one.name === name)).map((name) => `${name} is not described`),
      ...described.filter(({ name, required }) => required && !sent.has(name)).map(({ name }) => `${name} is not required`),
      ...(body !== "" && requestBody === undefined ? ["the body is not described"] : []),
      ...(body === "" && requestBody?.required ? ["the body is not required"] : []),
      ...(body !== "" && requestBody?.content["application/json"] ? this.#jsonFlaws(key, "requestBody", body) : []),
    ];
  }

  queryParameters(key: string): readonly Parameter[] {
    return (this.operations.get(key) as Operation).parameters
      .map((one) => ("$ref" in one ? (this.#document.components.parameters[one.$ref.split("/").at(-1) ?? ""] as Parameter) : one))
      .filter((one) => one.in === "query");
  }

  #jsonFlaws(key: string, pointer: string, body: string): readonly string[] {
    const [method = "", path = ""] = key.split(" ");
    const escaped = encodeURIComponent(path.replaceAll("/", "~1"));
    const schema = `api#/paths/${escaped}/${method.toLowerCase()}/${pointer}/content/application~1json/schema`;
    if (this.#ajv.validate(schema, JSON.parse(body))) return [];
    return (this.#ajv.errors ?? []).map(
      ({ instancePath, message, params }) => `${instancePath} ${message} ${JSON.stringify(params)}`,
    );
  }
}

export interface TourStep {
  readonly isOurs: boolean;
  readonly status: number;
  readonly method: string;
  readonly target: string;
  readonly body: string;
  readonly until: string;
}

export function readTour(): readonly TourStep[] {
  const text = readFileSync(join(root, "tests/cases/openapi/tour.txt"), "utf8");
  const lines = text.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
  return lines.map((line) => {
    const [, plus, status = "200", method = "", target = "", body = "", until = ""] =
      /^(\+ )?(?:(\d+) )?([A-Z]+) (\S+)(?: (?!→)(.*?))?(?: → (.*))?$/.exec(line) ?? [];
    return { isOurs: plus !== undefined, status: Number(status), method, target, body, until };
  });
}

/** The agent must be a server of dc1 with these settings. */
export const tourConfig = {
  acl: { enabled: true, default_policy: "allow" },
  connect: { enabled: true },
  encrypt: "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=",
  telemetry: { prometheus_retention_time: "1m" },
};

/** Returns the differences from the document. */
export async function tourFlaws(contract: Contract, fetch: Fetch, steps: readonly TourStep[], node: string): Promise<string[]> {
  const issuer = await testIssuer();
  const jwt = await issuer.sign({ sub: "web", nbf: 1, exp: Math.round(Date.now() / 1000) + 600 });
  const values: Record<string, string> = { NODE: node, JWT: jwt, PEM: JSON.stringify(issuer.pem) };
  const fill = (text: string): string => text.replace(/\$([A-Z]+)/g, (_, name) => values[name] ?? "");
  const flaws: string[] = [];
  for (const { method, status, until, ...step } of steps) {
    const target = fill(step.target);
    const body = fill(step.body);
    const key = contract.find(method, target);
    if (key === undefined) throw new Error(`${method} ${target} is not described`);
    const headers = { "X-Consul-Token": values[target === "/v1/acl/logout" ? "SECRET" : "ROOT"] ?? "" };
    const response = await waitFor(
      async () => replyOf(await fetch(target, { method, headers, body: body || null }), /stream$|monitor/.test(target)),
      (found) => found.status === status && (found.body ?? "").includes(until),
      (found) => `${found.status} ${found.body} for ${method} ${target}, after\n${flaws.join("\n")}`,
    );
    const found = [...contract.requestFlaws(key, target, body), ...contract.responseFlaws(key, response)];
    if (
      status === 200 &&
      contract.queryParameters(key).some(({ name }) => name === "index") &&
      !response.headers.has("x-consul-index")
    )
      found.push("a blocking query has no index");
    flaws.push(...found.map((flaw) => `${method} ${target}: ${flaw}`));
    if (method !== "GET") remember(values, response.body ?? "");
  }
  return flaws;
}

function remember(values: Record<string, string>, body: string): void {
  const field = (name: string) => new RegExp(`"${name}": ?"([^"]+)"`).exec(body)?.[1];
  const id = field("AccessorID") ?? field("ID");
  const secret = field("SecretID");
  Object.assign(values, id && { ID: id }, secret && { SECRET: secret, ROOT: values["ROOT"] ?? secret });
}

async function replyOf(response: globalThis.Response, isStream: boolean): Promise<Reply> {
  if (isStream) await response.body?.cancel();
  return { status: response.status, headers: new Map(response.headers), body: isStream ? undefined : await response.text() };
}
