/** The block `connect`. */

import { AgentError } from "../base/errors/errors.ts";
import type { JsonObject } from "../base/types/json.ts";
import { validateUuid } from "../state/catalog/model/uuid.ts";
import { type AgentCaConfig, initialCaConfiguration, validateCaConfiguration } from "../state/connect/ca-settings.ts";
import type { Values } from "./schema/values.ts";

export interface ConnectConfig extends AgentCaConfig {
  /** Only the servers' setting counts. `auto_encrypt.allow_tls` implies it. */
  readonly isEnabled: boolean;
  /** "" leaves it to chance. */
  readonly clusterId: string;
}

const apiNames: ReadonlyMap<string, string> = new Map([
  ["csr_max_concurrent", "CSRMaxConcurrent"],
  ["csr_max_per_second", "CSRMaxPerSecond"],
  ["intermediate_cert_ttl", "IntermediateCertTTL"],
  ["leaf_cert_ttl", "LeafCertTTL"],
  ["private_key", "PrivateKey"],
  ["private_key_bits", "PrivateKeyBits"],
  ["private_key_type", "PrivateKeyType"],
  ["root_cert", "RootCert"],
  ["root_cert_ttl", "RootCertTTL"],
  ["rotation_period", "RotationPeriod"],
]);

/** Throws `config-invalid`. */
export function buildConnectConfig(values: Values, warnings: string[]): ConnectConfig {
  const given: JsonObject = values.map("connect.ca_config");
  const connect = {
    isEnabled: values.flag("connect.enabled") || values.flag("auto_encrypt.allow_tls"),
    caProvider: values.text("connect.ca_provider"),
    caConfig: Object.fromEntries(Object.entries(given).map(([key, value]) => [apiNames.get(key.toLowerCase()) ?? key, value])),
    clusterId: String(given["cluster_id"] ?? ""),
  };
  if (!connect.isEnabled || !values.flag("server")) return connect;
  if (connect.clusterId !== "" && validateUuid(connect.clusterId) !== undefined)
    throw new AgentError("config-invalid", { message: "connect.ca_config.cluster_id was supplied but was not a valid UUID" });
  // A cluster that has its CA no longer reads these keys, so they do not stop the server.
  const error = validateCaConfiguration(initialCaConfiguration(connect));
  if (error !== undefined) warnings.push(`connect.ca_provider, connect.ca_config: invalid CA configuration: ${error}`);
  return connect;
}
