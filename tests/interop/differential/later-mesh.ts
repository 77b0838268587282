/**
 * The answers about the mesh in which Consul 1.21, and so we, differ from 1.8.7. tests/recordings
 * checks these parts. Comparisons with 1.8.7 take them out of the answers of both sides.
 */

/** The requests and commands that this is about. */
export const meshSteps = /\bconfig\b|intention|discovery-chain|gateway-services|^finish (?:w|chain)$/;

const added = /^(?:Partition|TransparentProxy|AccessLogs|AutoVirtualIPs|ManualVirtualIPs|AutoHostRewrite|ServiceMeta)$/;
const emptyIn18 = /^(?:Description|DefaultAddr|DefaultPort|Meta|ParsedFromCheck)$/;

/** Also sorts the keys, as their order has changed. */
export function meshAsOf18(json: unknown): unknown {
  if (typeof json === "string") return withoutPartitions(json);
  if (Array.isArray(json)) return json.map(meshAsOf18);
  if (typeof json !== "object" || json === null) return json;
  const isLater = ([key, value]: [string, unknown]): boolean =>
    added.test(key) ||
    (emptyIn18.test(key) && ['""', "0", "{}", "false"].includes(JSON.stringify(value))) ||
    (key === "ServiceKind" && "GatewayKind" in json) ||
    (key === "Hash" && "Kind" in json) ||
    (key === "Default" && "StartNode" in json) ||
    (key === "Definition" && !("Match" in Object(value) || "Destination" in Object(value))) ||
    // 1.8 fills in the namespace of a route with methods.
    (key === "Namespace" && value === "default") ||
    // A target of a chain has its timeout, and its mesh gateway also in the caller's datacenter.
    ("SNI" in json && "ID" in json && (key === "ConnectTimeout" || (key === "MeshGateway" && Object(json).Datacenter === "dc1")));
  const kept = Object.entries(json).filter((member) => !isLater(member));
  return Object.fromEntries(kept.map(([key, value]) => [withoutPartitions(key), meshAsOf18(value)] as const).sort());
}

/** `response` is a head and a body, or the output of a command. */
export function meshResponseAsOf18(response: string): string {
  const [json = ""] = /^[[{]$.*^[\]}]$|^[[{].*[\]}]$/ms.exec(response) ?? [];
  try {
    return response.replace(json, () => JSON.stringify(meshAsOf18(JSON.parse(json)), null, 2));
  } catch {
    return withoutPartitions(response);
  }
}

/**
 * The names in a chain have the partition "default" after the namespace, which is mostly the same.
 */
function withoutPartitions(text: string): string {
  return text.replaceAll(".default", "");
}
