/**
 * Turns a service definition into the body of PUT /v1/agent/service/register. Fields that are not
 * set are left out, so that the agent chooses their defaults.
 */

import { isZeroValue, withoutEmpty } from "../../core/base/objects/json.ts";
import type { Json, JsonObject } from "../../core/base/types/json.ts";
import type { CheckDefinition, ServiceDefinition } from "../../core/config/definitions/definitions.ts";
import { checkDefinitionTable, serviceDefinitionTable } from "../../core/config/definitions/tables.ts";
import { formatDuration } from "../../core/formats/go/duration.ts";
import { list } from "../../core/formats/schema/schema.ts";
import { mapFields, renameFields, shapeVariant } from "../../core/formats/schema/table.ts";
import { jsonWriter } from "../../core/formats/schema/write-json.ts";
import { servicePortShape } from "../../core/state/catalog/model/record-tables.ts";

// Consul's own command drops the token of a definition. If ACLs require a token, the agent then
// cannot register the service in the catalog. So the token stays.
const writeService = jsonWriter(
  shapeVariant(
    serviceDefinitionTable,
    { Ports: list(shapeVariant(servicePortShape, { Default: { isAlwaysShown: false } })), Proxy: null, Connect: null },
    "Kind ID Name Tags Address TaggedAddresses Meta Port Ports SocketPath Locality ...",
  ),
);

export function registrationBody(service: ServiceDefinition): JsonObject {
  const { checks, proxy = null, connectNative, sidecar } = service;
  return withoutEmpty({
    ...JSON.parse(writeService(service)),
    Checks: checks.map(checkBody),
    Proxy: proxy,
    Connect: { ...(connectNative && { Native: true }), ...(sidecar && { SidecarService: registrationBody(sidecar) }) },
  });
}

const serviceCheck = renameFields(
  shapeVariant(checkDefinitionTable, { ServiceID: null, Token: null }),
  (name) => ({ ID: "CheckID", ScriptArgs: "Args" })[name] ?? name,
);

function checkBody(check: CheckDefinition): JsonObject {
  const fields = mapFields(serviceCheck, ({ kind, key }) => {
    const value = check[key as keyof CheckDefinition] ?? null;
    return kind === "millis" && value ? formatDuration(value as number) : value;
  });
  // TLS is the default for H2PING, so only its absence must be said.
  const isSent = ([name, value]: [string, Json]) =>
    name === "H2PingUseTLS" ? check.h2ping !== "" && !value : !isZeroValue(value);
  return Object.fromEntries(Object.entries(fields).filter(isSent));
}
