/** Intentions, certificates and config entries. */
import { chainShape, overridesShape } from "../../../core/connect/discovery-chain.ts";
import { entryShapes, requestRulesShape } from "../../../core/connect/entry-schema.ts";
import type { Shape } from "../../../core/schema/schema.ts";
import { shapeSchema } from "../derived.ts";
import {
  alwaysTrue,
  blocking,
  cached,
  cacheHeaders,
  cas,
  dc,
  decoded,
  done,
  effective,
  filter,
  flag,
  json,
  jsonType,
  noAcl,
  type Operation,
  query,
  reading,
  type Topic,
  waiting,
} from "../operation.ts";
import { created } from "../records.ts";
import {
  boolean,
  each,
  either,
  freeForm,
  indexes,
  int64,
  integer,
  list,
  map,
  named,
  object,
  oneOf,
  orNull,
  string,
  stringMap,
  strings,
  time,
  uint64,
} from "../schema.ts";

const permissions = named(
  "HttpPermissions",
  "Rules for HTTP requests, instead of one action.",
  shapeSchema(requestRulesShape.fields["Permissions"] as Shape),
);

const intention = named(
  "Intention",
  "Allows or denies connections from one service to another.",
  object({
    ...each("SourceNS SourceName DestinationNS DestinationName SourceType", string),
    "ID?": [string, "Only an intention that was created by ID has one, and times and a hash."],
    ...each("Description? SourcePeer? Hash?", string),
    "Action?": oneOf("allow", "deny"),
    "Permissions?": permissions,
    "JWT?": shapeSchema(requestRulesShape.fields["JWT"] as Shape),
    "DefaultAddr?": string,
    "DefaultPort?": integer,
    "Meta?": stringMap,
    Precedence: [integer, "Of the intentions that match, the highest decides."],
    ...each("CreatedAt? UpdatedAt?", time),
    ...indexes,
  }),
);

const body = decoded("IntentionDefinition", {
  SourceName: "The name of a service, or `*`.",
  DestinationName: "The name of a service, or `*`.",
  Action: oneOf("allow", "deny"),
  Permissions: permissions,
});

const ends = [
  query("source", string, "The service that connects.", "required"),
  query("destination", string, "The service that accepts.", "required"),
];
const toRead = "`intention:read` for the source or the destination, which `service:read` implies.";
const toWrite = "`intention:write` for the destination.";
const found = { 200: json(intention, "The intention."), 404: "There is no such intention." };
const written = { acl: toWrite, uses: [dc], body, answers: { 200: json(created, "The ID of the intention.") } };

export const intentionTopic: Topic = {
  name: "Intentions",
  description: "Intentions decide which services of the mesh may connect to each other.",
  names: { id: "The ID of the intention." },
  operations: {
    "GET /v1/connect/intentions": {
      summary: "List intentions",
      acl: "Shows those with `intention:read` for the source or the destination.",
      uses: [filter, blocking],
      answers: { 200: json(list(intention), "The intentions, by falling precedence.") },
    },
    "PUT /v1/connect/intentions/exact": {
      ...written,
      summary: "Write an intention by its names",
      uses: [...ends, dc],
      answers: alwaysTrue,
    },
    "GET /v1/connect/intentions/exact": {
      summary: "Read an intention by its names",
      acl: toRead,
      uses: [...ends, reading],
      answers: found,
    },
    "DELETE /v1/connect/intentions/exact": {
      summary: "Delete an intention by its names",
      acl: toWrite,
      uses: [...ends, dc],
      answers: alwaysTrue,
    },
    "POST /v1/connect/intentions": { ...written, summary: "Create an intention" },
    "GET /v1/connect/intentions/{id}": { summary: "Read an intention", acl: toRead, uses: [reading], answers: found },
    "PUT /v1/connect/intentions/{id}": { ...written, summary: "Replace an intention" },
    "DELETE /v1/connect/intentions/{id}": { summary: "Delete an intention", acl: toWrite, uses: [dc], answers: alwaysTrue },
    "GET /v1/connect/intentions/match": {
      summary: "List the intentions that apply to services",
      acl: "`intention:read` for each name, which `service:read` implies.",
      uses: [
        query("by", oneOf("source", "destination"), "The side on which the names must match.", "required"),
        query("name", strings, "The name of a service.", "required"),
        blocking,
        effective,
        cached,
      ],
      answers: { 200: json(map(orNull(list(intention))), "The intentions for each name, by falling precedence.") },
    },
    "GET /v1/connect/intentions/check": {
      summary: "Test whether a connection is allowed",
      acl: "`service:read` for the destination.",
      uses: [...ends, reading],
      answers: { 200: json(object({ Allowed: boolean }), "The decision.") },
    },
    "POST /v1/agent/connect/authorize": {
      summary: "Authorize a connection",
      description: "The agent decides from its cache. The caller must have verified the client's certificate.",
      acl: "`service:write` for the target.",
      uses: [cacheHeaders],
      body: decoded("ConnectionQuestion", {
        Target: "The service that accepts.",
        ClientCertURI: "The SPIFFE ID in the client's certificate.",
      }),
      answers: { 200: json(object({ Authorized: boolean, Reason: string }), "The decision.") },
    },
  },
};

const root = object({
  ...each("ID Name SigningKeyID ExternalTrustDomain RootCert PrivateKeyType", string),
  SerialNumber: uint64,
  ...each("NotBefore NotAfter", time),
  IntermediateCerts: orNull(strings),
  Active: boolean,
  PrivateKeyBits: integer,
  ...indexes,
});

const roots = named(
  "TrustedRoots",
  "The root certificates of the mesh.",
  object({ ...each("ActiveRootID TrustDomain", string), Roots: list(root) }),
);
const leaf = object({
  ...each("SerialNumber CertPEM PrivateKeyPEM Service ServiceURI", string),
  ...each("ValidAfter ValidBefore", time),
  ...indexes,
});
const authority = object({
  Provider: string,
  Config: orNull(freeForm),
  State: orNull(stringMap),
  ForceWithoutCrossSigning: boolean,
  ...indexes,
});

export const certificateTopic: Topic = {
  name: "Certificates",
  description: "The servers are the certificate authority of the mesh. They need `connect.enabled`.",
  names: { service: "The name of the service." },
  operations: {
    "GET /v1/connect/ca/roots": {
      summary: "List root certificates",
      acl: noAcl,
      uses: [
        query("pem", boolean, "Answers with the certificates in PEM."),
        query("existing", flag, "Makes no root if the cluster has none yet, and answers with an empty list."),
        blocking,
      ],
      answers: { 200: json(roots, "The roots.", { "application/pem-certificate-chain": string }) },
    },
    "GET /v1/agent/connect/ca/roots": {
      summary: "List cached root certificates",
      acl: noAcl,
      uses: [blocking, cacheHeaders],
      answers: { 200: json(roots, "The roots.") },
    },
    "GET /v1/agent/connect/ca/leaf/{service}": {
      summary: "Get a certificate for a service",
      description: "The agent keeps the certificate and renews it. A blocking query returns with the next one.",
      acl: "`service:write` for the service.",
      uses: [waiting, cacheHeaders],
      answers: { 200: json(leaf, "The certificate with its private key.") },
    },
    "GET /v1/connect/ca/configuration": {
      summary: "Read the configuration of the authority",
      acl: "`operator:write`, because it may hold a private key.",
      uses: [reading],
      answers: { 200: json(authority, "The configuration.") },
    },
    "PUT /v1/connect/ca/configuration": {
      summary: "Configure the authority",
      description: "A new key or root certificate rotates the root.",
      acl: "`operator:write`.",
      uses: [dc],
      body: decoded("AuthoritySettings"),
      answers: done,
    },
  },
};

const entry = named(
  "ConfigEntry",
  "A config entry of any kind.",
  either(
    ...Object.entries(entryShapes).map(([kind, shape]) =>
      named(
        `${kind.replace(/(?:^|-)(.)/g, (_, letter) => letter.toUpperCase())}Entry`,
        `A config entry of the kind \`${kind}\`.`,
        shapeSchema(shape, {
          Kind: oneOf(kind),
          ...(kind !== "mesh" && { Name: string }),
          "Hash?": uint64,
          ...each("CreateIndex? ModifyIndex?", int64),
        }),
      ),
    ),
  ),
);

const toWriteEntry =
  "`service:write` for the entry of a service, `intention:write` for `service-intentions`, and `mesh:write` for all other kinds. Without a rule for `mesh`, `operator:write` gives that.";

const chain: Operation = {
  summary: "Read the discovery chain of a service",
  acl: "`service:read` for the service.",
  uses: [query("compile-dc", string, "The datacenter of the targets for which no entry names one."), blocking, effective, cached],
  answers: {
    200: json(
      object({
        Chain: named(
          "DiscoveryChain",
          "The routers, splitters and resolvers of a service, as one graph.",
          shapeSchema(chainShape),
        ),
      }),
      "The chain.",
    ),
  },
};

export const configTopic: Topic = {
  name: "Config entries",
  description: "Config entries hold the settings of the mesh for all datacenters.",
  names: {
    kind: "The kind of the entry, such as `service-defaults`.",
    name: "The name of the entry.",
    service: "The name of the service.",
  },
  operations: {
    "PUT /v1/config": {
      summary: "Write a config entry",
      acl: `${toWriteEntry} The token must also be able to read the services to which the entry sends traffic.`,
      uses: [cas, dc],
      body: { content: { [jsonType]: entry } },
      answers: { 200: json(boolean, "`false` if `cas` did not match.") },
    },
    "GET /v1/config/{kind}": {
      summary: "List config entries",
      acl: "Shows the entries that the token may read, such as those of services with `service:read`.",
      uses: [filter, blocking],
      answers: { 200: json(list(entry), "The entries of the kind.") },
    },
    "GET /v1/config/{kind}/{name}": {
      summary: "Read a config entry",
      acl: "`service:read` for the name, `intention:read` for `service-intentions`, and none for `proxy-defaults` and `mesh`. A `jwt-provider` needs `service:write` for any service, or `mesh:read`, which `operator:read` gives without a rule for `mesh`.",
      uses: [blocking],
      answers: { 200: json(entry, "The entry."), 404: "There is no such entry." },
    },
    "DELETE /v1/config/{kind}/{name}": {
      summary: "Delete a config entry",
      acl: "The permission to write the entry, such as `service:write` for the entry of a service.",
      uses: [cas, dc],
      answers: { 200: json(either(object({}), boolean), "An empty object, or with `cas` whether the entry was deleted.") },
    },
    "GET /v1/discovery-chain/{service}": chain,
    "POST /v1/discovery-chain/{service}": {
      ...chain,
      summary: "Read a discovery chain with overrides",
      body: { content: { [jsonType]: shapeSchema(overridesShape) } },
    },
  },
};
