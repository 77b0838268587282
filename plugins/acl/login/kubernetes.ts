/** Auth methods of the type "kubernetes": the API server vouches for a service account. */
import { struct, text } from "../../../core/agent/internal.ts";
import type { JsonObject } from "../../../core/plugin/mod.ts";
import { valueAt } from "./claims.ts";
import { fetchJson } from "./fetch.ts";
import { Settings } from "./settings.ts";
import { hasCertificate } from "./signatures.ts";
import { type LoginPorts, prefixed, refuse, type Validator } from "./validator.ts";

/** Both names become part of a path, so they may hold only what Kubernetes allows in them. */
const accountPattern = /^system:serviceaccount:([a-z0-9][a-z0-9-]*):([a-z0-9][a-z0-9.-]*)$/;
const jwtPattern = /^[\w-]+\.[\w-]+\.[\w-]*$/;

const accountFacts = ["namespace", "name", "uid"];
const fields = struct({ serviceaccount: struct(Object.fromEntries(accountFacts.map((name) => [name, text]))) });

/** Throws `rejected` if the Config is wrong. */
export function kubernetesValidator(ports: LoginPorts, config: JsonObject): Validator {
  const settings = new Settings(config, ["Host", "CACert", "ServiceAccountJWT"]);
  const host = settings.text("Host").replace(/\/$/, "") || refuse("Config.Host is required");
  const ca = settings.text("CACert") || refuse("Config.CACert is required");
  const reviewer = settings.text("ServiceAccountJWT").trim();
  const origin = host.includes("://") ? host : `https://${host}`;
  const ask = (path: string, body?: JsonObject) =>
    fetchJson(ports, { url: origin + path, ca, bearer: reviewer, ...(body && { body }) });
  return {
    fields,
    variables: accountFacts.map((name) => `serviceaccount.${name}`),
    async check() {
      if (!(await hasCertificate(ca)))
        refuse("error parsing kubernetes ca cert: data does not contain any valid RSA or ECDSA certificates");
      if (reviewer === "") refuse("Config.ServiceAccountJWT is required");
      if (!jwtPattern.test(reviewer))
        refuse("Config.ServiceAccountJWT is not a valid JWT: give the token itself, with its three parts");
    },
    async verify(bearer) {
      const token = bearer.trim();
      if (!jwtPattern.test(token)) refuse("failed to parse and validate JWT: compact JWS format must have three parts");
      const apiVersion = "authentication.k8s.io/v1";
      const review = await prefixed("lookup failed", () =>
        ask(`/apis/${apiVersion}/tokenreviews`, { apiVersion, kind: "TokenReview", spec: { token } }),
      );
      if (valueAt(review, "/status/authenticated") !== true || textAt(review, "/status/error") !== "") {
        refuse("lookup failed: service account jwt not valid");
      }
      const [, namespace = "", name = ""] =
        accountPattern.exec(textAt(review, "/status/user/username")) ??
        refuse("lookup failed: username returned is not a service account");
      const account = await prefixed("annotation lookup failed", () =>
        ask(`/api/v1/namespaces/${namespace}/serviceaccounts/${name}`),
      );
      const annotated = textAt(account, "/metadata/annotations/consul.hashicorp.com~1service-name");
      return { serviceaccount: { namespace, name: annotated || name, uid: textAt(review, "/status/user/uid") } };
    },
  };
}

function textAt(root: JsonObject, pointer: string): string {
  const value = valueAt(root, pointer);
  return typeof value === "string" ? value : "";
}
