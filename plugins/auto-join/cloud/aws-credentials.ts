/** Finds credentials in the same order as AWS's SDK for Go. A source that fails ends the search. */
import type { DiscoveryOptions, Json } from "../../../core/plugin/mod.ts";
import { type AwsCaller, type AwsCredentials, callAction } from "./aws-api.ts";
import { containerRole, instanceRole } from "./aws-metadata.ts";
import { currentProfileName, type Profile, readProfile } from "./aws-profiles.ts";
import { type Form, misconfigured } from "./cloud.ts";
import { fieldAt, textAt } from "./fields.ts";
import { advise, askProgram, isWindows, readText, variable } from "./environment.ts";

const chainedProfilesMax = 8;

/** `caller` has no credentials yet. Rejects with advice if none are found. */
export async function awsCredentials(caller: AwsCaller, options: DiscoveryOptions): Promise<AwsCredentials> {
  const { access_key_id: id, secret_access_key: secret, session_token: token } = options;
  if ((id === undefined) !== (secret === undefined)) misconfigured("set both access_key_id and secret_access_key, or neither");
  return (
    credentialsOf({ id, secret, token }) ??
    fromEnvironment(caller) ??
    (await fromWebIdentity(caller, {
      web_identity_token_file: variable(caller, "AWS_WEB_IDENTITY_TOKEN_FILE"),
      role_arn: variable(caller, "AWS_ROLE_ARN"),
      role_session_name: variable(caller, "AWS_ROLE_SESSION_NAME"),
    })) ??
    (await fromProfile(caller, currentProfileName(caller), 1)) ??
    (await fromContainer(caller)) ??
    fromInstance(caller).catch(
      advise("found no credentials. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give this machine a role"),
    )
  );
}

function fromEnvironment(caller: AwsCaller): AwsCredentials | undefined {
  return credentialsOf({
    id: variable(caller, "AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY"),
    secret: variable(caller, "AWS_SECRET_ACCESS_KEY", "AWS_SECRET_KEY"),
    token: variable(caller, "AWS_SESSION_TOKEN"),
  });
}

async function fromWebIdentity(caller: AwsCaller, role: Profile): Promise<AwsCredentials | undefined> {
  if (role.web_identity_token_file === undefined) return undefined;
  const WebIdentityToken = await readText(caller, role.web_identity_token_file);
  return assume(caller, "AssumeRoleWithWebIdentity", role, { WebIdentityToken });
}

async function fromProfile(caller: AwsCaller, name: string, depth: number): Promise<AwsCredentials | undefined> {
  if (depth > chainedProfilesMax)
    misconfigured(`source_profile leads through more than ${chainedProfilesMax} profiles, at ${name}`);
  const profile = await readProfile(caller, name);
  if (profile.web_identity_token_file !== undefined) return fromWebIdentity(caller, profile);
  const { source_profile: source = name } = profile;
  const credentials = await (source === name ? fromSettings(caller, profile) : fromProfile(caller, source, depth + 1));
  if (profile.role_arn === undefined) return credentials;
  if (credentials === undefined) misconfigured(`the profile ${name} has no credentials with which to assume its role`);
  return assume({ ...caller, credentials }, "AssumeRole", profile, { ExternalId: profile.external_id });
}

async function fromSettings(caller: AwsCaller, profile: Profile): Promise<AwsCredentials | undefined> {
  const { aws_access_key_id: id, aws_secret_access_key: secret, aws_session_token: token, credential_process: line } = profile;
  if (id !== undefined) return credentialsOf({ id, secret, token }) ?? misconfigured("the profile has no aws_secret_access_key");
  if (profile.credential_source === "Environment") return fromEnvironment(caller);
  if (profile.credential_source === "EcsContainer") return fromContainer(caller);
  if (profile.credential_source === "Ec2InstanceMetadata") return fromInstance(caller);
  if (profile.sso_account_id !== undefined)
    misconfigured(
      'single sign-on is not supported. Use a profile whose credential_process is "aws configure export-credentials --profile NAME"',
    );
  if (line === undefined) return undefined;
  const argv = isWindows(caller) ? (["cmd.exe", "/C", line] as const) : (["sh", "-c", line] as const);
  return credentialsIn(await askProgram(caller, "credential_process", { argv, env: {} }), "credential_process");
}

async function fromContainer(caller: AwsCaller): Promise<AwsCredentials | undefined> {
  const answer = await containerRole(caller);
  return answer === undefined ? undefined : credentialsIn(answer, "the container's metadata service");
}

async function fromInstance(caller: AwsCaller): Promise<AwsCredentials> {
  return credentialsIn(await instanceRole(caller), "the instance's metadata service");
}

async function assume(caller: AwsCaller, action: string, role: Profile, proof: Form): Promise<AwsCredentials> {
  const answer = await callAction(caller, "sts", {
    Action: action,
    Version: "2011-06-15",
    RoleArn: role.role_arn ?? misconfigured("a web identity needs a role. Set AWS_ROLE_ARN, or role_arn in the profile"),
    RoleSessionName: role.role_session_name ?? "consul-auto-join",
    ...proof,
  });
  return credentialsIn(fieldAt(answer, `${action}Result`, "Credentials"), action);
}

function credentialsIn(answer: Json | undefined, source: string): AwsCredentials {
  const token = textAt(answer, "SessionToken") ?? textAt(answer, "Token");
  const found = credentialsOf({ id: textAt(answer, "AccessKeyId"), secret: textAt(answer, "SecretAccessKey"), token });
  return found ?? misconfigured(`${source} returned no credentials`);
}

function credentialsOf({ id, secret, token }: Record<"id" | "secret" | "token", string | undefined>): AwsCredentials | undefined {
  if (id === undefined || secret === undefined) return undefined;
  // The platform's error about a bad header would quote the token.
  if (/[^ -~]/.test(`${id}${token}`))
    misconfigured("the access key or the session token has a line break or another odd character");
  return { accessKeyId: id, secretAccessKey: secret, ...(token === undefined ? {} : { sessionToken: token }) };
}
