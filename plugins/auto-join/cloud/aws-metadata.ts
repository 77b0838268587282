/** The metadata services of EC2 (IMDS) and of containers. */
import { inNetworks, type Json, type Millis, parseSocketIp } from "../../../core/plugin/mod.ts";
import { type Caller, fetchJson, fetchText, type ProviderRequest } from "../request.ts";
import { isSwitchedOn } from "./aws-api.ts";
import { misconfigured, urlOf } from "./cloud.ts";
import { textAt } from "./fields.ts";
import { readText, toMetadata, variable } from "./environment.ts";

const sessionTimeout: Millis = 2000;
/** Loopback, and the agents of ECS and of EKS Pod Identity. */
const containerAgents = ["127.0.0.0/8", "::1/128", "169.254.170.2/32", "169.254.170.23/32", "fd00:ec2::23/128"];

/** The region that this task or instance runs in. Rejects outside AWS. */
export async function ownRegion(caller: Caller): Promise<string> {
  const container = variable(caller, "ECS_CONTAINER_METADATA_URI_V4");
  if (container === undefined) return fetchText(caller, (await openSession(caller))("placement/region"));
  const task = await fetchJson(caller, { ...toMetadata, url: urlOf(container, ["task"]) });
  return textAt(task, "TaskARN")?.split(":")[3] ?? misconfigured("the task's metadata has no TaskARN");
}

/** The credentials of this instance's role, as the service words them. */
export async function instanceRole(caller: Caller): Promise<Json> {
  const requestFor = await openSession(caller);
  const role = await fetchText(caller, requestFor("iam/security-credentials/"));
  return fetchJson(caller, requestFor(`iam/security-credentials/${encodeURI(role.trim())}`));
}

/** The credentials of this container's role. Undefined if the environment names no endpoint. */
export async function containerRole(caller: Caller): Promise<Json | undefined> {
  const path = variable(caller, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  const url = path === undefined ? variable(caller, "AWS_CONTAINER_CREDENTIALS_FULL_URI") : `http://169.254.170.2${path}`;
  if (url === undefined) return undefined;
  if (!URL.canParse(url) || !isPrivateWay(new URL(url)))
    misconfigured("AWS_CONTAINER_CREDENTIALS_FULL_URI must use HTTPS, or lead to this machine");
  const file = variable(caller, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
  const authorization = file === undefined ? variable(caller, "AWS_CONTAINER_AUTHORIZATION_TOKEN") : await readText(caller, file);
  return fetchJson(caller, { ...toMetadata, url, headers: authorization === undefined ? {} : { authorization } });
}

function isPrivateWay({ protocol, hostname }: URL): boolean {
  const ip = parseSocketIp(hostname.replace(/[[\]]/g, ""));
  return protocol === "https:" || hostname === "localhost" || (ip !== undefined && inNetworks(ip, containerAgents));
}

async function openSession(caller: Caller): Promise<(path: string) => ProviderRequest> {
  if (isSwitchedOn(caller, "AWS_EC2_METADATA_DISABLED")) misconfigured("AWS_EC2_METADATA_DISABLED is set");
  const isIpv6 = variable(caller, "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE")?.toLowerCase() === "ipv6";
  const base =
    variable(caller, "AWS_EC2_METADATA_SERVICE_ENDPOINT") ?? (isIpv6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254");
  const headers = await fetchText(caller, {
    ...toMetadata,
    method: "PUT",
    url: urlOf(base, ["latest", "api", "token"]),
    headers: { "x-aws-ec2-metadata-token-ttl-seconds": "60" },
    timeout: sessionTimeout,
  }).then(
    (token) => ({ "x-aws-ec2-metadata-token": token }),
    // With a hop limit of 1 the token never reaches a container. AWS's SDKs then use IMDSv1, too.
    (error: unknown) => (isSwitchedOn(caller, "AWS_EC2_METADATA_V1_DISABLED") ? Promise.reject(error) : {}),
  );
  return (path) => ({ ...toMetadata, url: `${urlOf(base, ["latest", "meta-data"])}/${path}`, headers });
}
