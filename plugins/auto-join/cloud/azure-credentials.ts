/** Access tokens of Microsoft Entra. */
import type { DiscoveryOptions } from "../extension.ts";
import type { Caller, ProviderRequest } from "../request.ts";
import { type Form, misconfigured, urlOf } from "./cloud.ts";
import { fetchToken, redeem } from "./oauth.ts";
import { advise, readText, toMetadata, variable } from "./environment.ts";

/** A token for the API at `endpoint`: by a secret, a workload identity or a managed identity. */
export async function azureToken(caller: Caller, options: DiscoveryOptions, endpoint: string): Promise<string> {
  const tenant = options.tenant_id ?? variable(caller, "ARM_TENANT_ID", "AZURE_TENANT_ID");
  const client = options.client_id ?? variable(caller, "ARM_CLIENT_ID", "AZURE_CLIENT_ID");
  const proof = await proofOfClient(caller, options);
  if (proof === undefined)
    return fetchToken(caller, managedIdentity(caller, { resource: urlOf(endpoint, [""]), client_id: client })).catch(
      advise("found no credentials. Set tenant_id, client_id and secret_access_key, or give this machine a managed identity"),
    );
  if (tenant === undefined || client === undefined) misconfigured("a secret or a federated token needs tenant_id and client_id");
  const authority = variable(caller, "AZURE_AUTHORITY_HOST") ?? "https://login.microsoftonline.com";
  const grant = { grant_type: "client_credentials", client_id: client, scope: urlOf(endpoint, [".default"]), ...proof };
  return redeem(caller, urlOf(authority, [tenant, "oauth2", "v2.0", "token"]), grant);
}

async function proofOfClient(caller: Caller, options: DiscoveryOptions): Promise<Form | undefined> {
  const secret = options.secret_access_key ?? variable(caller, "ARM_CLIENT_SECRET", "AZURE_CLIENT_SECRET");
  if (secret !== undefined) return { client_secret: secret };
  const file = variable(caller, "AZURE_FEDERATED_TOKEN_FILE");
  if (file === undefined) return undefined;
  return {
    client_assertion_type: "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
    client_assertion: await readText(caller, file),
  };
}

/** App Service and Container Apps name their own endpoint; virtual machines have a fixed one. */
function managedIdentity(caller: Caller, query: Form): ProviderRequest {
  const [endpoint, secret] = [variable(caller, "IDENTITY_ENDPOINT"), variable(caller, "IDENTITY_HEADER")];
  if (endpoint !== undefined && secret !== undefined)
    return {
      ...toMetadata,
      url: urlOf(endpoint, [], { "api-version": "2019-08-01", ...query }),
      headers: { "x-identity-header": secret },
    };
  const url = urlOf("http://169.254.169.254/metadata/identity/oauth2/token", [], { "api-version": "2018-02-01", ...query });
  return { ...toMetadata, url, headers: { metadata: "true" } };
}
