/** The permissions to register a service, with an agent or in the catalog. */
import type { Permission } from "./access.ts";
import type { ServiceFields } from "../catalog/records.ts";
import { connectName } from "../catalog/tables.ts";

/** A proxy gets the traffic of its destination, so it needs that right, too (CVE-2021-38698). */
export function permissionsForService(fields: Pick<ServiceFields, "kind" | "service" | "proxy">): readonly Permission[] {
  const destination = fields.kind === "connect-proxy" ? [connectName({ ...fields, connectNative: false }) ?? ""] : [];
  return [fields.service, ...destination].map((name) => ({ resource: "service", action: "write", name }));
}
