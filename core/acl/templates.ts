/** The built-in templated policies. Service and node identities are the first two of them. */
import { goQuote } from "../go/text.ts";
import type { Resource, Rule } from "./authorizer.ts";

export interface Template {
  readonly description: string;
  readonly takesName: boolean;
  /** Makes rules instead of text, so that no name can add rules of its own. */
  rules(name: string): readonly Rule[];
}

const write = (resource: Resource, name: string): Rule => ({ resource, name, isPrefix: false, level: "write" });
const all = (resource: Resource, level: Rule["level"] = "read"): Rule => ({ resource, name: "", isPrefix: true, level });

const byName: Readonly<Record<string, Template>> = {
  "builtin/service": {
    description: "Allows registering a service and its sidecar proxy, and discovering all services.",
    takesName: true,
    rules: (name) => [write("service", name), write("service", `${name}-sidecar-proxy`), all("service"), all("node")],
  },
  "builtin/node": {
    description: "Allows an agent to register its node in the catalog.",
    takesName: true,
    rules: (name) => [write("node", name), all("service")],
  },
  "builtin/dns": {
    description: "Allows answering DNS queries for all nodes, services and prepared queries.",
    takesName: false,
    rules: () => [all("node"), all("service"), all("query")],
  },
  "builtin/api-gateway": {
    description: "Allows registering an API gateway, and discovering all services.",
    takesName: true,
    rules: (name) => [all("node"), all("service"), write("service", name)],
  },
  "builtin/nomad-server": {
    description: "Allows the calls of a Nomad server, which include managing tokens.",
    takesName: false,
    rules: () => [write("acl", ""), all("agent"), all("node"), all("service", "write")],
  },
  "builtin/nomad-client": {
    description: "Allows the calls of a Nomad client.",
    takesName: false,
    rules: () => [all("agent"), all("node"), all("service", "write"), all("key")],
  },
};
export const templates: ReadonlyMap<string, Template> = new Map(Object.entries(byName));

/** True if a service identity, a node identity or a template may have this name. */
export function isIdentityName(name: string): boolean {
  return /^[a-z0-9](?:[a-z0-9_-]{0,254}[a-z0-9])?$/.test(name);
}

/** The reason why a templated policy cannot be used; undefined if it can. */
export function templateFault({ template, name }: { readonly template: string; readonly name: string }): string | undefined {
  const found = templates.get(template);
  if (found === undefined) {
    return `no such ACL templated policy with Name ${goQuote(template)}; use one of ${[...templates.keys()].join(", ")}`;
  }
  if (!found.takesName || isIdentityName(name)) return undefined;
  const problem = `${goQuote(name)} is an invalid name. Only lowercase alphanumeric characters, '-' and '_' are allowed`;
  return `validation error for templated policy ${goQuote(template)}: ${name === "" ? "name is required" : problem}`;
}
