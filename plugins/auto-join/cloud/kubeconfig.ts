/** The way to Kubernetes' API server: from kubeconfig files, or from within a pod. */
import {
  formatAddress,
  fromBase64,
  isObject,
  type Json,
  type StringMap,
  text,
  toBase64,
  utf8,
} from "../../../core/plugin/mod.ts";
import type { Caller, ProviderRequest } from "../request.ts";
import { misconfigured } from "./cloud.ts";
import { fieldAt, itemWith, listAt, textAt } from "./fields.ts";
import { bearer } from "./oauth.ts";
import { askProgram, ifPresent, inHome, isWindows, readText, variable } from "./environment.ts";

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

/** A request for the server's root, with credentials. `path` is a kubeconfig that must exist. */
export async function apiServer(caller: Caller, path: string | undefined): Promise<ProviderRequest> {
  const files = await Promise.all((path === undefined ? await usualPaths(caller) : [path]).map((one) => readConfig(caller, one)));
  const current = files.map(({ value }) => textAt(value, "current-context")).find(Boolean);
  if (current === undefined) return path === undefined ? fromPod(caller) : misconfigured(`${path} has no current-context`);
  const context = sectionOf(files, "context", current).value;
  const cluster = sectionOf(files, "cluster", textAt(context, "cluster") ?? "");
  const url = textAt(cluster.value, "server") ?? misconfigured(`the cluster in ${cluster.path} has no server`);
  // Like kubectl, sends no credentials without TLS.
  if (/^http:/i.test(url)) return { url };
  const [user, serverName] = [textAt(context, "user"), textAt(cluster.value, "tls-server-name")];
  const authority = await pemOf(caller, cluster, "certificate-authority");
  const { headers, certificatePem, keyPem }: Identity =
    user === undefined ? { headers: {} } : await identityOf(caller, sectionOf(files, "user", user), cluster);
  const tls = {
    skipVerify: fieldAt(cluster.value, "insecure-skip-tls-verify") === true,
    ...(authority && { caPem: [authority] }),
    ...(serverName && { serverName }),
    ...(certificatePem && { certificatePem, keyPem: keyPem ?? misconfigured(`the user ${user} has a certificate, but no key`) }),
  };
  return { url, headers, tls };
}

async function fromPod(caller: Caller): Promise<ProviderRequest> {
  const host =
    variable(caller, "KUBERNETES_SERVICE_HOST") ??
    misconfigured("found no kubeconfig with a current-context, and not running in a pod. Set kubeconfig");
  return {
    url: `https://${formatAddress({ host, port: Number(variable(caller, "KUBERNETES_SERVICE_PORT") ?? 443) })}`,
    headers: bearer(await readText(caller, `${serviceAccount}/token`)),
    tls: { caPem: [await readText(caller, `${serviceAccount}/ca.crt`)] },
  };
}

async function usualPaths(caller: Caller): Promise<readonly string[]> {
  const paths = variable(caller, "KUBECONFIG")?.split(isWindows(caller) ? ";" : ":") ?? [inHome(caller, ".kube/config")];
  return (await Promise.all(paths.map((path) => ifPresent(caller, path)))).filter((path) => path !== undefined);
}

async function readConfig(caller: Caller, path: string): Promise<Section> {
  const yaml = await readText(caller, path);
  const { loadAll, YAMLException } = await import("js-yaml");
  try {
    return { path, value: loadAll(yaml)[0] as Json | undefined };
  } catch (error) {
    // The library's message quotes lines, which may hold a token.
    const line = error instanceof YAMLException ? error.mark?.line : undefined;
    return misconfigured(`${path} is not YAML${line === undefined ? "" : `, at line ${line + 1}`}`);
  }
}

/** The first file that has the name wins. */
function sectionOf(files: readonly Section[], kind: "context" | "cluster" | "user", name: string): Section {
  for (const { path, value } of files) {
    const found = itemWith(listAt(value, `${kind}s`), "name", name);
    if (found !== undefined) return { path, value: fieldAt(found, kind) };
  }
  return misconfigured(`there is no ${kind} "${name}" in ${files.map(({ path }) => path).join(", ")}`);
}

async function identityOf(caller: Caller, user: Section, cluster: Section): Promise<Identity> {
  const { path, value } = user;
  for (const field of ["auth-provider", "as"])
    if (fieldAt(value, field)) misconfigured(`"${field}" in ${path} is not supported. Use a token, a certificate or exec`);
  const exec = fieldAt(value, "exec");
  if (isObject(exec)) return identityFromProgram(caller, { path, value: exec }, cluster);
  const token = (await fileOf(caller, user, "tokenFile")) ?? textAt(value, "token");
  const [name, password = ""] = [textAt(value, "username"), textAt(value, "password")];
  const basic = name === undefined ? {} : { authorization: `Basic ${toBase64(utf8(`${name}:${password}`))}` };
  return {
    headers: token === undefined ? basic : bearer(token),
    certificatePem: await pemOf(caller, user, "client-certificate"),
    keyPem: await pemOf(caller, user, "client-key"),
  };
}

/** The protocol client.authentication.k8s.io, which EKS, GKE and AKS use. */
async function identityFromProgram(caller: Caller, exec: Section, cluster: Section): Promise<Identity> {
  const { path, value } = exec;
  const command = textAt(value, "command") ?? misconfigured(`exec in ${path} has no command`);
  const spec = { interactive: false, cluster: fieldAt(value, "provideClusterInfo") === true ? cluster.value : undefined };
  const answer = await askProgram(caller, command, {
    argv: [/[\\/]/.test(command) ? resolvedIn(exec, command) : command, ...listAt(value, "args").map(String)],
    env: {
      ...Object.fromEntries(listAt(value, "env").map((item) => [textAt(item, "name"), textAt(item, "value") ?? ""])),
      KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion: textAt(value, "apiVersion"), kind: "ExecCredential", spec }),
    },
  });
  const [token, certificatePem, keyPem] = ["token", "clientCertificateData", "clientKeyData"].map((name) =>
    textAt(answer, "status", name),
  );
  if (token === undefined && certificatePem === undefined) misconfigured(`${command} returned no credentials`);
  return { headers: token === undefined ? {} : bearer(token), certificatePem, keyPem };
}

async function pemOf(caller: Caller, section: Section, field: string): Promise<string | undefined> {
  const data = textAt(section.value, `${field}-data`);
  if (data === undefined) return fileOf(caller, section, field);
  const decoded = fromBase64(data);
  return "bytes" in decoded ? text(decoded.bytes) : misconfigured(`${field}-data in ${section.path} is not base64`);
}

async function fileOf(caller: Caller, section: Section, field: string): Promise<string | undefined> {
  const path = textAt(section.value, field);
  return path && readText(caller, resolvedIn(section, path));
}

function resolvedIn(section: Section, path: string): string {
  return /^([a-z]:)?[\\/]/i.test(path) ? path : section.path.replace(/[^\\/]*$/, "") + path;
}
