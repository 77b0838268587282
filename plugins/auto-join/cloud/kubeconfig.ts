/** The way to Kubernetes' API server: from kubeconfig files, or from within a pod. */
import {
  fileText,
  formatAddress,
  fromBase64,
  isObject,
  type Json,
  readCertificates,
  readPrivateKey,
  type StringMap,
  utf8,
} from "../../../core/interfaces/plugin/mod.ts";
import { readCertificateFile } from "../files.ts";
import type { FetchContext, ProviderRequest } from "../request.ts";
import { throwConfigError } from "./cloud.ts";
import { cachedCredential, type Expiring, parseExpiry } from "./credential-cache.ts";
import { firstEnv, homePath, isWindows, pathIfExists, readText, runCredentialProcess, usualPathIfExists } from "./environment.ts";
import { jsonValueAtPath, listAt, textAt } from "./fields.ts";
import { bearerHeaders } from "./oauth.ts";

const serviceAccount = "/var/run/secrets/kubernetes.io/serviceaccount";

/** A file, or a part of it. Paths within it are relative to the file. */
interface Section {
  readonly path: string;
  readonly value: Json | undefined;
}

interface Identity {
  readonly headers: StringMap;
  readonly certificatePem?: string | undefined;
  readonly keyPem?: string | undefined;
}

/**
 * A request for the server's root, with credentials. `path` is a kubeconfig that must exist.
 * `refused` is an earlier result whose credentials the server has refused.
 */
export async function apiServerRequest(
  caller: FetchContext,
  path: string | undefined,
  refused?: ProviderRequest,
): Promise<ProviderRequest> {
  const files = await Promise.all((path === undefined ? await usualPaths(caller) : [path]).map((one) => readConfig(caller, one)));
  const current = files.map(({ value }) => textAt(value, "current-context")).find(Boolean);
  if (current === undefined) return path === undefined ? fromPod(caller) : throwConfigError(`${path} has no current-context`);
  const context = sectionOf(files, "context", current).value;
  const cluster = sectionOf(files, "cluster", textAt(context, "cluster") ?? "");
  const url = textAt(cluster.value, "server") ?? throwConfigError(`the cluster in ${cluster.path} has no server`);
  // Like kubectl, sends no credentials without TLS.
  if (/^http:/i.test(url)) return { url };
  const userName = textAt(context, "user");
  const serverName = textAt(cluster.value, "tls-server-name");
  const authority = await pemOf(caller, cluster, "certificate-authority");
  const requestAs = ({ headers, certificatePem, keyPem }: Identity): ProviderRequest => {
    const tls = {
      skipVerify: jsonValueAtPath(cluster.value, "insecure-skip-tls-verify") === true,
      ...(authority && { caPem: [authority] }),
      ...(serverName && { serverName }),
      ...(certificatePem && {
        certificatePem,
        keyPem: keyPem ?? throwConfigError(`the user ${userName} has a certificate, but no key`),
      }),
    };
    return { url, headers, tls };
  };
  if (userName === undefined) return requestAs({ headers: {} });

  const user = sectionOf(files, "user", userName);
  for (const field of ["auth-provider", "as"])
    if (jsonValueAtPath(user.value, field))
      throwConfigError(`"${field}" in ${user.path} is not supported. Use a token, a certificate or exec`);
  const exec = jsonValueAtPath(user.value, "exec");
  if (!isObject(exec)) return requestAs(await identityOf(caller, user));

  return cachedCredential(caller, { key: ["kubernetes", user, cluster, authority], refused }, async () => {
    const { credential, expiresAt } = await identityFromProgram(caller, { path: user.path, value: exec }, cluster);
    return { credential: requestAs(credential), expiresAt };
  });
}

async function fromPod(caller: FetchContext): Promise<ProviderRequest> {
  const host =
    firstEnv(caller, "KUBERNETES_SERVICE_HOST") ??
    throwConfigError("found no kubeconfig with a current-context, and not running in a pod. Set kubeconfig");
  return {
    url: `https://${formatAddress({ host, port: Number(firstEnv(caller, "KUBERNETES_SERVICE_PORT") ?? 443) })}`,
    headers: bearerHeaders(await readText(caller, `${serviceAccount}/token`)),
    tls: { caPem: [await readCertificateFile(caller.runtime, `${serviceAccount}/ca.crt`)] },
  };
}

async function usualPaths(caller: FetchContext): Promise<readonly string[]> {
  const named = firstEnv(caller, "KUBECONFIG")?.split(isWindows(caller) ? ";" : ":");
  const lookups = named?.map((path) => pathIfExists(caller, path)) ?? [
    usualPathIfExists(caller, homePath(caller, ".kube/config")),
  ];
  return (await Promise.all(lookups)).filter((path) => path !== undefined);
}

async function readConfig(caller: FetchContext, path: string): Promise<Section> {
  const yaml = await readText(caller, path);
  const { loadAll, YAMLException } = await import("js-yaml");
  let documents: readonly unknown[];
  try {
    documents = loadAll(yaml).filter((document) => document !== null && document !== undefined);
  } catch (error) {
    // The library's message quotes lines, and some reasons quote a word. Either may be a token.
    const { mark, reason = "" } = error instanceof YAMLException ? error : {};
    const where = mark ? `, at line ${mark.line + 1}, column ${mark.column + 1}` : "";
    const quotesNothing = /^[a-z ,;]+$/.test(reason);
    return throwConfigError(`${path} is not YAML${where}${quotesNothing ? `: ${reason}` : ""}`);
  }
  if (documents.length > 1)
    throwConfigError(`${path} holds several YAML documents. Save each as a file, and list them in KUBECONFIG`);
  return { path, value: documents[0] as Json | undefined };
}

/** The first file that has the name wins. */
function sectionOf(files: readonly Section[], kind: "context" | "cluster" | "user", name: string): Section {
  for (const { path, value } of files) {
    const [found, ...others] = listAt(value, `${kind}s`).filter((item) => textAt(item, "name") === name);
    if (others.some((other) => JSON.stringify(other) !== JSON.stringify(found)))
      throwConfigError(`${path} has several different ${kind}s named "${name}". Rename or remove all but one`);
    if (found !== undefined) return { path, value: jsonValueAtPath(found, kind) };
  }
  return throwConfigError(`there is no ${kind} "${name}" in ${files.map(({ path }) => path).join(", ")}`);
}

async function identityOf(caller: FetchContext, user: Section): Promise<Identity> {
  const { value } = user;
  const token = (await fileOf(caller, user, "tokenFile")) ?? textAt(value, "token");
  const name = textAt(value, "username");
  const password = textAt(value, "password") ?? "";
  const basic = name === undefined ? {} : { authorization: `Basic ${utf8(`${name}:${password}`).toBase64()}` };
  return {
    headers: token === undefined ? basic : bearerHeaders(token),
    certificatePem: await pemOf(caller, user, "client-certificate"),
    keyPem: await pemOf(caller, user, "client-key"),
  };
}

/** The protocol client.authentication.k8s.io, which EKS, GKE and AKS use. */
async function identityFromProgram(caller: FetchContext, exec: Section, cluster: Section): Promise<Expiring<Identity>> {
  const { path, value } = exec;
  const command = textAt(value, "command") ?? throwConfigError(`exec in ${path} has no command`);
  const spec = { interactive: false, cluster: jsonValueAtPath(value, "provideClusterInfo") === true ? cluster.value : undefined };
  const output = await runCredentialProcess(caller, command, {
    argv: [/[\\/]/.test(command) ? resolvedIn(exec, command) : command, ...listAt(value, "args").map(String)],
    env: {
      ...Object.fromEntries(listAt(value, "env").map((item) => [textAt(item, "name"), textAt(item, "value") ?? ""])),
      KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion: textAt(value, "apiVersion"), kind: "ExecCredential", spec }),
    },
  });
  const token = textAt(output, "status", "token");
  const certificatePem = textAt(output, "status", "clientCertificateData");
  const keyPem = textAt(output, "status", "clientKeyData");
  if (token === undefined && certificatePem === undefined) throwConfigError(`${command} returned no credentials`);
  return {
    credential: { headers: token === undefined ? {} : bearerHeaders(token), certificatePem, keyPem },
    expiresAt: parseExpiry(textAt(output, "status", "expirationTimestamp")),
  };
}

async function pemOf(caller: FetchContext, section: Section, field: string): Promise<string | undefined> {
  const name = `${field} in ${section.path}`;
  const data = textAt(section.value, `${field}-data`);
  const content = data === undefined ? await fileOf(caller, section, field) : decodeData(data, name);
  if (content === undefined) return undefined;
  return field === "client-key" ? readPrivateKey(content, name) : readCertificates(content, name).join("");
}

function decodeData(data: string, name: string): string {
  const decoded = fromBase64(data);
  return "bytes" in decoded ? fileText(decoded.bytes, name) : throwConfigError(`the data of ${name} is not base64`);
}

async function fileOf(caller: FetchContext, section: Section, field: string): Promise<string | undefined> {
  const path = textAt(section.value, field);
  return path && readText(caller, resolvedIn(section, path));
}

function resolvedIn(section: Section, path: string): string {
  return /^([a-z]:)?[\\/]/i.test(path) ? path : section.path.replace(/[^\\/]*$/, "") + path;
}
