/**
 * The central defaults of a proxy. Servers resolve them, and agents merge them into registrations.
 *
 *   registration  beats  service-defaults of the destination  beats  proxy-defaults
 */
import { isEmpty, isObject, type Json, type JsonObject, withoutEmpty } from "../types/json.ts";
import type { ConfigEntry } from "./config-entries.ts";

/** Under Consul's key names. An empty field is absent. */
export type ServiceConfig = Pick<ConfigEntry<"proxy-defaults">, "MeshGateway" | "Expose"> & {
  readonly ProxyConfig?: JsonObject;
  readonly UpstreamIDConfigs?: readonly { readonly Upstream?: { readonly ID?: string }; readonly Config?: JsonObject }[];
};

interface Defaults {
  readonly global: ConfigEntry<"proxy-defaults"> | undefined;
  readonly own: ConfigEntry<"service-defaults"> | undefined;
  readonly upstreams: ReadonlyMap<string, ConfigEntry<"service-defaults"> | undefined>;
}

export function resolveServiceConfig({ global, own, upstreams }: Defaults): ServiceConfig {
  return withoutEmpty({
    ProxyConfig: { ...global?.Config, ...(own?.Protocol && { protocol: own.Protocol }) },
    MeshGateway: { ...global?.MeshGateway, ...own?.MeshGateway },
    Expose: { ...global?.Expose, ...own?.Expose },
    UpstreamIDConfigs: [...upstreams].flatMap(([ID, defaults]) => {
      const protocol = defaults?.Protocol ?? global?.Config?.["protocol"] ?? null;
      return protocol === null ? [] : [{ Upstream: { ID }, Config: { protocol } }];
    }),
  });
}

/** The names of a proxy's upstreams, without those that are prepared queries. */
export function upstreamServices(proxy: JsonObject): readonly string[] {
  return [...new Set(upstreamsOf(proxy).flatMap((upstream) => serviceOf(upstream) ?? []))].sort();
}

/** `proxy` is the Proxy object of a registration. */
export function withServiceConfig(proxy: JsonObject, config: ServiceConfig): JsonObject {
  const { ProxyConfig: Config = {}, MeshGateway = {}, Expose = {}, UpstreamIDConfigs = [] } = config;
  const merged = filledIn(proxy, withoutEmpty({ Config, MeshGateway, Expose }));
  const configs = new Map(UpstreamIDConfigs.map((each) => [each.Upstream?.ID, each.Config]));
  const Upstreams = upstreamsOf(proxy).map((upstream) => {
    const service = serviceOf(upstream);
    if (service === undefined) return upstream;
    return filledIn(upstream, withoutEmpty({ Config: configs.get(service) ?? {}, MeshGateway: merged["MeshGateway"] ?? {} }));
  });
  return { ...merged, ...withoutEmpty({ Upstreams }) };
}

/** Objects merge key by key. As in Consul, an empty value counts as not set. */
function filledIn(own: JsonObject, defaults: JsonObject): JsonObject {
  const merged = new Map<string, Json>(Object.entries(own));
  for (const [key, fallback] of Object.entries(defaults)) {
    const given = merged.get(key) ?? null;
    if (isEmpty(given)) merged.set(key, fallback);
    else if (isObject(given) && isObject(fallback)) merged.set(key, filledIn(given, fallback));
  }
  return Object.fromEntries(merged);
}

function upstreamsOf({ Upstreams }: JsonObject): readonly JsonObject[] {
  return Array.isArray(Upstreams) ? Upstreams : [];
}

function serviceOf({ DestinationType, DestinationName }: JsonObject): string | undefined {
  return DestinationType === "prepared_query" || typeof DestinationName !== "string" ? undefined : DestinationName;
}
