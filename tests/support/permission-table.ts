/** Runs tests/cases/acl/permissions.txt, whose head explains the notation. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { aclConfig, type Fetch, managementSecret, tokenWith } from "./acl.ts";
import { root } from "./system.ts";
import { waitFor } from "./wait-limit.ts";

export interface Row {
  readonly request: string;
  readonly before: readonly string[];
  readonly expected: readonly string[];
  /** Empty if Consul 1.8.7 answers as we do. */
  readonly ofConsul: readonly string[];
}

/** Makes a request. The names of its headers are in lower case. */
export type Send = (request: {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}) => Promise<{ readonly status: number; readonly body: string }>;

/** The configuration of the agent that the table describes. */
export const tableConfig = {
  ...aclConfig,
  connect: { enabled: true },
  encrypt: "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=",
  node_name: "n1",
};

/** The names to which the rule of each token applies. */
const subjects: Readonly<Record<string, readonly string[]>> = {
  acl: [],
  agent: ["n1"],
  event: ["deploy"],
  key_prefix: ["app/"],
  keyring: [],
  node: ["n1", "ext"],
  operator: [],
  query: ["web"],
  service: ["web"],
  session: ["ext"],
};
const sums = ["node:read+service:read", "node:write+service:write", "operator:write+keyring:read"];
const names = ["ext", "far", "web", "db", "app/a", "other/b", "deploy", "purge", "n1", "disk", managementSecret];

function rulesFor(token: string): string {
  const rules = token.split("+").flatMap((part) => {
    const [resource = "", level] = part.replace("key:", "key_prefix:").split(":");
    const named = (subjects[resource] ?? []).map((name) => `${resource} "${name}" { policy = "${level}" }`);
    return named.length > 0 ? named : [`${resource} = "${level}"`];
  });
  return rules.join("\n");
}

export function readRows(): readonly Row[] {
  const text = readFileSync(join(root, "tests/cases/acl/permissions.txt"), "utf8");
  return [...text.matchAll(/^([A-Z].*)((?:\n {2}.*)*)/gm)].map(([, request = "", rest = ""]) => {
    const lines = (pattern: RegExp) => [...rest.matchAll(pattern)].map(([, line = ""]) => line);
    return {
      request,
      before: lines(/^ {2}before (.*)/gm),
      expected: lines(/^ {2}(\d.*)/gm),
      ofConsul: lines(/^ {2}consul (.*)/gm),
    };
  });
}

export function sendWith(fetch: Fetch): Send {
  return async ({ method, path, headers, body }) => {
    const response = await fetch(path, { method, headers, body: body || null });
    return { status: response.status, body: await response.text() };
  };
}

/** An agent named n1 that denies by default, with a token for each kind of rule. */
export class Subject {
  readonly #fetch: Fetch;
  readonly #sendRequest: Send;
  readonly #secrets = new Map([
    ["anonymous", ""],
    ["unknown", "99999999-0000-0000-0000-000000000000"],
    ["management", managementSecret],
  ]);
  #id = "";

  constructor(fetch: Fetch, send = sendWith(fetch)) {
    this.#fetch = fetch;
    this.#sendRequest = send;
  }

  async prepare(): Promise<void> {
    const shows = (path: string, text: string) =>
      waitFor(
        () => this.#send(`GET ${path}`, managementSecret),
        ({ body }) => body.includes(text),
      );
    await shows("/v1/acl/policies", "global-management");
    const singles = Object.keys(subjects).flatMap((name) =>
      ["read", "write"].map((level) => `${name.replace("_prefix", "")}:${level}`),
    );
    for (const token of [...singles, ...sums]) this.#secrets.set(token, await tokenWith(this.#fetch, rulesFor(token)));
    const elsewhere = ["agent", "event", "key", "node", "service", "session"].map((name) => `${name} "zz" { policy = "write" }`);
    this.#secrets.set("other-names", await tokenWith(this.#fetch, elsewhere.join("\n")));
    for (const [node, service, key, event] of [
      ["ext", "web", "app/a", "deploy"],
      ["far", "db", "other/b", "purge"],
    ]) {
      for (const name of ["web", "db"]) {
        const checks = `[{"Name":"disk","Status":"passing"},{"Name":"up-${name}","ServiceID":"${name}","Status":"passing"}]`;
        await this.#manage(
          `PUT /v1/catalog/register {"Node":"${node}","Address":"127.0.0.9","Service":{"ID":"${name}","Service":"${name}"},"Checks":${checks}}`,
        );
      }
      await this.#manage(`PUT /v1/agent/service/register {"ID":"${service}1","Name":"${service}","Check":{"TTL":"1h"}}`);
      await this.#manage(`PUT /v1/kv/${key} 1`);
      await this.#manage(`PUT /v1/session/create {"Node":"${node}","Checks":[],"NodeChecks":["disk"]}`);
      await this.#manage(`PUT /v1/event/fire/${event}`);
      await shows("/v1/event/list", `"${event}"`);
    }
    await this.#manage('PUT /v1/agent/check/register {"Name":"disk","TTL":"1h"}');
    for (const check of ["disk", "web1", "db1", "serfHealth"]) await shows("/v1/health/node/n1", check);
    await shows("/v1/operator/autopilot/health", "alive");
  }

  /** Makes the request with every token. The most frequent outcome comes last. */
  async outcomes({ request, before }: Row): Promise<readonly string[]> {
    const tokensBy = new Map<string, string[]>();
    let isPrepared = false;
    for (const [token, secret] of this.#secrets) {
      if (!isPrepared) for (const line of before) await this.#manage(line);
      const { status, body } = await this.#send(request.replace(/ \*$/, ""), secret);
      isPrepared = status !== 200;
      const shown = request.endsWith(" *") && status < 400 ? names.filter((name) => body.includes(`"${name}"`)) : [];
      const outcome = [status, ...shown].join(" ").replace(managementSecret, "SECRET");
      tokensBy.set(outcome, [...(tokensBy.get(outcome) ?? []), token]);
    }
    const sorted = [...tokensBy].sort(([, left], [, right]) => left.length - right.length);
    return sorted.map(([outcome, tokens], at) => `${outcome} ← ${at === sorted.length - 1 ? "the rest" : tokens.join(" ")}`);
  }

  async #manage(line: string): Promise<void> {
    const { status, body } = await this.#send(line, managementSecret);
    if (status !== 200) throw new Error(`${line}: ${status} ${body}`);
    this.#id = /"(?:Accessor)?ID": ?"([^"]+)"/.exec(body)?.[1] ?? this.#id;
  }

  #send(line: string, secret: string): ReturnType<Send> {
    const [method = "", path = "", ...body] = line.replace("$ID", this.#id).replace("$NEW", crypto.randomUUID()).split(" ");
    const headers = { "x-consul-token": secret, "accept-encoding": "identity" };
    return this.#sendRequest({ method, path, headers, body: body.join(" ") });
  }
}
