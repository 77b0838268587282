/**
 * The names that a namespace may use in the catalog. Only the settings decide that, so no order of
 * events can pass a name from one namespace to another.
 */
import { dnsLabelRule, isDnsLabel, type Settings } from "./settings.ts";

/** The name of a Service that has no annotation for it. */
export function defaultName(settings: Settings, { namespace, name }: Record<"namespace" | "name", string>): string {
  const isBare = settings.bareNameNamespaces.includes(namespace) || isShared(settings, { namespace, name });
  return isBare ? name : name + suffixOf(namespace);
}

export function isShared(settings: Settings, { namespace, name }: Record<"namespace" | "name", string>): boolean {
  return settings.sharedServices.includes(`${namespace}/${name}`);
}

/** Returns why the namespace may not use the name, or undefined if it may. */
export function validateName(settings: Settings, { namespace, name }: Record<"namespace" | "name", string>): string | undefined {
  const { bareNameNamespaces, sharedServices, watchNamespaces } = settings;
  const rename = "Choose another with the annotation consul.hashicorp.com/service-name";
  if (name === "consul") return `the name consul belongs to the servers. ${rename}`;
  if (!isDnsLabel(name)) return `the name ${name} is not ${dnsLabelRule}. ${rename}`;
  if (isShared(settings, { namespace, name })) return undefined;
  const advice = `${rename}, or add "${namespace}/${name}" to shared_services`;
  const listed = sharedServices.find((pair) => pair.endsWith(`/${name}`));
  if (listed !== undefined) return `the name ${name} is reserved by "${listed}" in shared_services. ${advice}`;
  const owner = namespaceInName(name);
  if (owner === namespace) return undefined;
  if (!bareNameNamespaces.includes(namespace))
    return `the name ${name} must be NAME${suffixOf(namespace)}, where NAME has no "--". ${advice}`;
  // A namespace that does not exist yet may be created at any time.
  if (owner === undefined || (watchNamespaces.length > 0 && !watchNamespaces.includes(owner))) return undefined;
  return `the name ${name} is reserved for a namespace ${owner}. ${advice}, or set watch_namespaces without ${owner}`;
}

/** With one hyphen, `a` in the namespace `b-c` would have the name of `a-b` in `c`. */
function suffixOf(namespace: string): string {
  return `${namespace.includes("-") ? "--" : "-"}${namespace}`;
}

/** Returns the namespace whose suffix the name has. At most one can match. */
function namespaceInName(name: string): string | undefined {
  return (/--(.+)$/.exec(name) ?? /-([^-]+)$/.exec(name))?.[1];
}
