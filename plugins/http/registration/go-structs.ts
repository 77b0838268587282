/**
 * The Go structs into which Consul 1.8 decodes registration bodies: field names, types, and the
 * type names that its error texts show. The snake_case spelling of a field is a field of its own;
 * `jsonReader` decides which of the two wins.
 */

import { checkDefinitionTable, serviceDefinitionTable } from "../../../core/config/definitions/tables.ts";
import { unsupportedCheckFields, unsupportedServiceFields } from "../../../core/config/definitions/unsupported-fields.ts";
import {
  allowUnknownFields,
  bool,
  customUnmarshaler,
  disallowUnknownFields,
  type GoType,
  safeInt as int,
  pointer,
  slice,
  string,
  struct,
} from "../../../core/formats/go/json-decode.ts";
import { shapeVariant } from "../../../core/formats/schema/table.ts";
import { servicePortShape } from "../../../core/state/catalog/model/record-tables.ts";
import { goFieldsOfShape, proxyConfigGoType, withSnakeCaseAliases } from "./go-types.ts";

/** Consul decodes into structs without a name. Its errors also list their fields. */
const anonymous = "struct { *structs.Alias }";

const onlyInCamelCase = ["AliasNode", "AliasService", "SuccessBeforePassing", "FailuresBeforeCritical", "OutputMaxSize"];
const commonCheckFields = {
  ...withSnakeCaseAliases(
    goFieldsOfShape(shapeVariant(checkDefinitionTable, { ID: null, Token: null }), { int }),
    onlyInCamelCase,
  ),
  args: slice(string),
};

/** The body of /v1/agent/check/register. */
export const checkDefinitionType = customUnmarshaler(
  struct(anonymous, { ID: string, Token: string, ...commonCheckFields }, unsupportedCheckFields),
);

/** A check inside a service. Its ID is called CheckID, and it has no token of its own. */
const checkType = customUnmarshaler(
  struct(anonymous, { CheckID: string, ProxyHTTP: string, ProxyGRPC: string, ...commonCheckFields }, unsupportedCheckFields),
);

/** The body of /v1/agent/service/register, and also a sidecar service inside such a body. */
export const serviceDefinitionType: GoType = disallowUnknownFields(
  struct(
    anonymous,
    {
      ...withSnakeCaseAliases(goFieldsOfShape(serviceDefinitionTable, { int })),
      Kind: { kind: "string", goName: "structs.ServiceKind" },
      Ports: slice(struct("structs.ServicePort", goFieldsOfShape(servicePortShape, { int })), "structs.ServicePorts"),
      Check: checkType,
      Checks: slice(pointer(checkType), "structs.CheckTypes"),
      Proxy: proxyConfigGoType,
      Connect: allowUnknownFields(
        struct(anonymous, {
          Native: bool,
          get SidecarService() {
            return serviceDefinitionType;
          },
          get sidecar_service() {
            return serviceDefinitionType;
          },
        }),
      ),
    },
    unsupportedServiceFields,
  ),
);
