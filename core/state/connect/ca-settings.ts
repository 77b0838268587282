/** The configuration of the servers' CA: as an operator gives it, and as it takes effect. */

import { messageOf, rejected } from "../../base/errors/errors.ts";
import { isDeeperThan } from "../../base/objects/json.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { Json, JsonObject } from "../../base/types/json.ts";
import { formatDuration, parseDuration } from "../../formats/go/duration.ts";
import { goQuote } from "../../formats/go/text.ts";
import type { RowOf } from "../../formats/schema/table.ts";
import type { KeyKind } from "../../ports/certificates.ts";
import { freeFormDepthMax } from "../../scheduling/limits/work-limits.ts";
import type { caConfigurationColumns } from "./ca-columns.ts";

export type CaConfiguration = RowOf<typeof caConfigurationColumns>;

export interface ParsedCaSettings {
  readonly leafTtl: Millis;
  readonly intermediateTtl: Millis;
  /** For the next root that the CA generates. */
  readonly rootTtl: Millis;
  /** The type and size of the keys that the CA generates. */
  readonly keyKind: KeyKind;
  /** `privateKey` and `rootCert` are PEM, or "" if not set. */
  readonly privateKey: string;
  readonly rootCert: string;
  readonly crossSigns: boolean;
  /** For `perSecondMax` and `concurrentMax`, 0 means no limit. */
  readonly perSecondMax: number;
  readonly concurrentMax: number;
}

export const defaultCaConfiguration: CaConfiguration = {
  provider: "consul",
  config: { IntermediateCertTTL: "8760h", LeafCertTTL: "72h", RootCertTTL: "87600h" },
  isForced: false,
};

/** The keys of a server's configuration files. */
export interface AgentCaConfig {
  /** `ca_provider`, as given. */
  readonly caProvider: string;
  /** `ca_config`, under the names that the HTTP API has. */
  readonly caConfig: JsonObject;
}

/** The configuration with which a new CA begins. */
export function initialCaConfiguration({ caProvider, caConfig }: AgentCaConfig): CaConfiguration {
  const { provider, config, isForced } = defaultCaConfiguration;
  return { provider: caProvider || provider, config: { ...config, ...caConfig }, isForced };
}

const hour: Millis = 3_600_000;
const year: Millis = 8760 * hour;
const configLengthMax = 64 * 1024;

/** Throws `rejected`, with Consul's text. */
export function parseCaSettings({ provider, config }: CaConfiguration): ParsedCaSettings {
  const message = validateProvider(provider);
  if (message !== undefined) throw rejected(`could not initialize provider: ${message}`);
  try {
    if (JSON.stringify(config).length > configLengthMax) throw new Error(`Config is longer than ${configLengthMax} characters`);
    if (isDeeperThan(freeFormDepthMax + 1, config)) throw new Error(`Config is nested deeper than ${freeFormDepthMax} levels`);
    return requireValid(decodeSettings(config));
  } catch (error) {
    throw rejected(`error configuring provider: ${messageOf(error)}`);
  }
}

/** The reason why a configuration cannot be used, or undefined. Does not parse keys. */
export function validateCaConfiguration(configuration: CaConfiguration): string | undefined {
  try {
    parseCaSettings(configuration);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

function validateProvider(provider: string): string | undefined {
  if (provider === "consul") return undefined;
  if (provider !== "vault" && provider !== "aws-pca") return `unknown CA provider ${goQuote(provider)}`;
  return `Proconsul has no CA provider "${provider}". Use "consul", which takes your own PrivateKey and RootCert`;
}

/** As in Consul, the case of a key does not matter, and a number may come as text. */
function decodeSettings(config: JsonObject): ParsedCaSettings {
  const given = new Map(Object.entries(config).map(([key, value]) => [key.toLowerCase(), value]));
  function read<Value>(key: string, convert: (value: Json) => Value, missing: Value): Value {
    const value = config[key] ?? given.get(key.toLowerCase()) ?? null;
    try {
      return value === null ? missing : convert(value);
    } catch (error) {
      throw new Error(`error decoding config: 1 error(s) decoding:\n\n* error decoding '${key}': ${messageOf(error)}`);
    }
  }
  // It has no effect in Consul 1.8 either, but the clients of that version parse it.
  read("RotationPeriod", duration, 0);
  const intermediateTtl = read("IntermediateCertTTL", duration, year);
  return {
    leafTtl: read("LeafCertTTL", duration, 72 * hour),
    intermediateTtl,
    // A configuration of Consul 1.8 lacks the key, and must stay valid with any other lifetimes.
    rootTtl: read("RootCertTTL", duration, Math.max(10 * year, intermediateTtl)),
    keyKind: { type: read("PrivateKeyType", text, "ec"), bits: read("PrivateKeyBits", amount, 256) },
    privateKey: read("PrivateKey", text, ""),
    rootCert: read("RootCert", text, ""),
    crossSigns: !read("DisableCrossSigning", flag, false),
    perSecondMax: read("CSRMaxPerSecond", amount, 50),
    concurrentMax: read("CSRMaxConcurrent", amount, 0),
  };
}

function requireValid(settings: ParsedCaSettings): ParsedCaSettings {
  const { leafTtl, intermediateTtl, rootTtl, privateKey, rootCert } = settings;
  const { type, bits } = settings.keyKind;
  const tooShort = "Intermediate Cert TTL must be greater or equal than";
  const rules: readonly (readonly [boolean, string])[] = [
    [privateKey === "" && rootCert !== "", "must provide a private key when providing a root cert"],
    [
      rootTtl < intermediateTtl,
      "root cert TTL is set and is not greater than intermediate cert ttl. " +
        `root cert ttl: ${formatDuration(rootTtl)}, intermediate cert ttl: ${formatDuration(intermediateTtl)}`,
    ],
    [leafTtl < hour, `leaf cert TTL must be greater or equal than ${formatDuration(hour)}`],
    [leafTtl > year, `leaf cert TTL must be less than ${formatDuration(year)}`],
    [intermediateTtl < 3 * hour, `${tooShort} 3h`],
    [intermediateTtl < 3 * leafTtl, `${tooShort} 3 * LeafCertTTL (>=${formatDuration(3 * leafTtl)}).`],
    [type !== "ec" && type !== "rsa", "private key type must be either 'ec' or 'rsa'"],
    [type === "ec" && bits === 224, "TLS 1.3 has no EC keys of 224 bits. Use 256, 384 or 521"],
    [type === "ec" && ![256, 384, 521].includes(bits), "EC key length must be one of (224, 256, 384, 521) bits"],
    [type === "rsa" && bits !== 2048 && bits !== 4096, "RSA key length must be 2048 or 4096 bits"],
  ];
  for (const [applies, message] of rules) if (applies) throw new Error(message);
  return settings;
}

/** A plain number is in nanoseconds. */
function duration(value: Json): Millis {
  if (typeof value !== "string") return amount(value) / 1e6;
  const parsed = parseDuration(value);
  if (parsed.kind === "invalid") throw new Error(parsed.error);
  return parsed.millis;
}

function amount(value: Json): number {
  const number = typeof value === "object" ? Number.NaN : Number(value);
  if (!(number >= 0 && number < 2 ** 63)) throw new Error("expected a number that is not negative");
  return number;
}

function text(value: Json): string {
  if (typeof value === "object") throw new Error("expected a string");
  return String(value);
}

function flag(value: Json): boolean {
  if (!/^(1|t|true|0|f|false|)$/i.test(text(value))) throw new Error("expected true or false");
  return /^[1t]/i.test(text(value));
}
