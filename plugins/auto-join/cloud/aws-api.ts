/** Calls of AWS's services, with Signature Version 4. */
import { AwsV4Signer } from "aws4fetch";
import type { Json, StringMap } from "../../../core/plugin/mod.ts";
import { badResponseError, type FetchContext, fetchBytes, type ProviderRequest, runCancellableSteps } from "../request.ts";
import { encodeForm, type FormFields, formHeaders, pageBytesMax, throttleMatcher, throwConfigError } from "./cloud.ts";
import { firstEnv } from "./environment.ts";
import { jsonValueAtPath } from "./fields.ts";
import { parseXml } from "./xml.ts";

export interface AwsCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface AwsContext extends FetchContext {
  readonly region: string;
  /** Without them, requests are not signed. */
  readonly credentials?: AwsCredentials;
  readonly endpoint?: string | undefined;
}

type Service = "ec2" | "ecs" | "sts";

const isThrottled = throttleMatcher(400, /Throttl|RequestLimitExceeded/);

/** Calls an action of the Query protocol, and returns the content of `<ACTIONResponse>`. */
export async function callAction(caller: AwsContext, service: Service, form: FormFields & { Action: string }): Promise<Json> {
  const request = await signedRequest(caller, service, formHeaders, encodeForm(form));
  const response = jsonValueAtPath(
    await runCancellableSteps(caller, parseXml(await fetchBytes(caller, request))),
    `${form.Action}Response`,
  );
  if (response === undefined) throw badResponseError(request, `the response is not the XML of a ${form.Action}Response`);
  return response;
}

/** A POST to the service's endpoint in the caller's region. */
export async function signedRequest(
  caller: AwsContext,
  service: Service,
  headers: StringMap,
  body: string,
): Promise<ProviderRequest> {
  const { region, credentials, runtime } = caller;
  const request = { url: endpointOf(caller, service), headers, body, bytesMax: pageBytesMax, isThrottled };
  if (credentials === undefined) return request;
  const datetime = new Date(runtime.clock.wall()).toISOString().replace(/[-:]|\.\d+/g, "");
  const signed = await new AwsV4Signer({ ...request, ...credentials, service, region, datetime, allHeaders: true }).sign();
  return { ...request, url: signed.url.href, headers: Object.fromEntries(signed.headers) };
}

function endpointOf(caller: AwsContext, service: Service): string {
  const { region, endpoint = firstEnv(caller, `AWS_ENDPOINT_URL_${service.toUpperCase()}`, "AWS_ENDPOINT_URL") } = caller;
  // The region becomes part of the name of the host that gets the credentials.
  if (!/^[a-z0-9-]{1,63}$/.test(region)) throwConfigError(`${JSON.stringify(region)} is no region such as us-east-1`);
  if (endpoint !== undefined) return endpoint.includes("://") ? endpoint : `https://${endpoint}`;
  const [ipv4, dualStack] = region.startsWith("cn-")
    ? ["amazonaws.com.cn", "api.amazonwebservices.com.cn"]
    : ["amazonaws.com", "api.aws"];
  return `https://${service}.${region}.${isEnvTrue(caller, "AWS_USE_DUALSTACK_ENDPOINT") ? dualStack : ipv4}/`;
}

/** Whether the environment variable `name` is "true", in any case. */
export function isEnvTrue(caller: FetchContext, name: string): boolean {
  return firstEnv(caller, name)?.toLowerCase() === "true";
}
