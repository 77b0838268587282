/**
 * The CA in the state of an archive. It includes the private key, so that leaf certificates stay
 * valid.
 */

import { utf8 } from "../../base/bytes.ts";
import { Fields } from "../../formats/codec/fields.ts";
import { Malformed, type Value } from "../../formats/codec/msgpack.ts";
import type { Crypto } from "../../ports/crypto.ts";
import type { CaRecord, CaRootRecord } from "../../state/catalog/model/ca-records.ts";
import { type CaConfiguration, parseCaSettings, validateCaConfiguration } from "../../state/connect/ca-settings.ts";
import { formatColonHex } from "../../state/connect/connect.ts";
import { decodeCaConfiguration, decodeRoot, encodeCaConfiguration, encodeRoot } from "../endpoints/connect-ca.ts";
import { encodeTime, timeField } from "../endpoints/wire/values.ts";
import { type ConsulRecord, encodeFreeFormConfig, recordType, restoreFreeFormConfig } from "./consul-records.ts";

const recordsMax = 1024;
/** WebCrypto lacks the curve P-224. */
const unusableBits = 224;

export class ConsulCaReader {
  readonly #records: { readonly type: number; readonly fields: Fields }[] = [];

  /** Takes a record of a root, a key or the configuration. Throws `Malformed`. */
  add(type: number, value: Value): void {
    if (this.#records.push({ type, fields: new Fields(value) }) > recordsMax)
      throw new Malformed(`the snapshot's Connect CA has more than ${recordsMax} records`);
  }

  /** "foreign" stands for a CA that cannot sign here, such as Vault. Throws `Malformed`. */
  record(): CaRecord | "foreign" | undefined {
    const roots = this.#all(recordType.caRoot);
    const active = roots.find((fields) => fields.flag("Active"));
    const [configured] = this.#all(recordType.caConfiguration);
    if (active === undefined || configured === undefined) return undefined;
    const configuration = decodeCaConfiguration(restoreFreeFormConfig(configured));
    const root = { ...decodeRoot(active), clusterId: configured.text("ClusterID") };
    const signer = this.#signerOf(root);
    if (signer === undefined || root.keyKind.bits === unusableBits || validateCaConfiguration(configuration) !== undefined)
      return "foreign";
    const overlap = overlapOf(configuration);
    const retired = roots
      .filter((fields) => fields.text("ID") !== root.id)
      .map((fields) => ({ root: decodeRoot(fields), trustedUntil: (timeField(fields, "RotatedOutAt") ?? 0) + overlap }))
      .sort((left, right) => left.trustedUntil - right.trustedUntil);
    return {
      root,
      key: signer.text("PrivateKey"),
      intermediate: signer.text("IntermediateCert"),
      retired,
      configuration,
      createIndex: configuration.createIndex,
      modifyIndex: Math.max(root.modifyIndex, configuration.modifyIndex, signer.unsigned("ModifyIndex")),
    };
  }

  /** A secondary datacenter keeps the keys of its earlier configurations, too. */
  #signerOf({ cert }: CaRootRecord): Fields | undefined {
    return this.#all(recordType.caKey)
      .filter((fields) => fields.text("RootCert").trim() === cert.trim() && fields.text("PrivateKey") !== "")
      .sort((left, right) => right.unsigned("ModifyIndex") - left.unsigned("ModifyIndex"))[0];
  }

  #all(wanted: number): readonly Fields[] {
    return this.#records.flatMap(({ type, fields }) => (type === wanted ? [fields] : []));
  }
}

/** The records that {@link ConsulCaReader} reads. */
export function* encodeCaRecords(ca: CaRecord, crypto: Crypto): Generator<ConsulRecord> {
  const { root, retired, configuration, intermediate } = ca;
  yield [recordType.caRoot, encodeRoot({ ...root, isActive: true })];
  for (const { root: old, trustedUntil } of retired) {
    const rotatedOut = encodeTime(trustedUntil - overlapOf(configuration));
    yield [recordType.caRoot, { ...encodeRoot({ ...old, isActive: old.id === root.id }), RotatedOutAt: rotatedOut }];
  }
  // Consul finds the key by this digest of its configuration. Later versions have another digest,
  // but also look for this one. Without a match, Consul would make a new root.
  const { privateKey, rootCert } = parseCaSettings(configuration);
  const digest = crypto.sha256().update(utf8(`${privateKey},${rootCert},${intermediate === ""}`));
  const key = { PrivateKey: ca.key, RootCert: root.cert, IntermediateCert: intermediate };
  const id = formatColonHex(digest.digest().toHex());
  yield [recordType.caKey, { ID: id, ...key, CreateIndex: ca.createIndex, ModifyIndex: ca.modifyIndex }];
  const configured = { ...encodeCaConfiguration(configuration), ...encodeFreeFormConfig(configuration.config) };
  yield [recordType.caConfiguration, { ...configured, ClusterID: root.clusterId }];
}

/** How long a root stays trusted after it was replaced. */
function overlapOf(configuration: CaConfiguration): number {
  return 2 * parseCaSettings(configuration).leafTtl;
}
