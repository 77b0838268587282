/** The permissions to register a service, with an agent or in the catalog. */
import type { Permission } from "./authorizer.ts";
import type { ServiceFields } from "../catalog/model/records.ts";
import { connectName } from "../catalog/tables/tables.ts";

/** A proxy gets its destination's traffic, so it needs that permission, too (CVE-2021-38698). */
export function permissionsForService(fields: Pick<ServiceFields, "kind" | "service" | "proxy">): readonly Permission[] {
  const own: Permission = { resource: "service", action: "write", name: fields.service };
  if (fields.kind !== "connect-proxy") return [own];
  return [own, { ...own, name: connectName({ ...fields, connectNative: false }) ?? "" }];
}
