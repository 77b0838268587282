/** Collects the CA in a snapshot of Consul, so that leaf certificates stay valid. */
import type { CaRecord, CaRootRecord } from "../catalog/model/ca-records.ts";
import { Fields } from "../codec/fields.ts";
import { Malformed, type Value } from "../codec/msgpack.ts";
import { configurationFault, settingsOf } from "../connect/ca-settings.ts";
import { decodeCaConfiguration, decodeRoot } from "../endpoints/connect-ca.ts";
import { timeField } from "../endpoints/wire/values.ts";

const recordType = { root: 13, key: 14, configuration: 15 } as const;
export const caTypes: ReadonlySet<number> = new Set(Object.values(recordType));
const recordsMax = 1024;
/** WebCrypto lacks the curve P-224. */
const unusableBits = 224;

export class ConsulCa {
  readonly #records: { readonly type: number; readonly fields: Fields }[] = [];

  /** Takes a record of one of the {@link caTypes}. Throws `Malformed`. */
  add(type: number, value: Value): void {
    if (this.#records.push({ type, fields: new Fields(value) }) > recordsMax)
      throw new Malformed(`its CA has more than ${recordsMax} records`);
  }

  /** "foreign" stands for a CA that cannot sign here, such as Vault. Throws `Malformed`. */
  record(): CaRecord | "foreign" | undefined {
    const roots = this.#all(recordType.root);
    const active = roots.find((fields) => fields.flag("Active"));
    const [configured] = this.#all(recordType.configuration);
    if (active === undefined || configured === undefined) return undefined;
    const configuration = decodeCaConfiguration(configured);
    const root = { ...decodeRoot(active), clusterId: configured.text("ClusterID") };
    const signer = this.#signerOf(root);
    if (signer === undefined || root.keyKind.bits === unusableBits || configurationFault(configuration) !== undefined)
      return "foreign";
    const overlap = 2 * settingsOf(configuration).leafTtl;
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
      modifyIndex: Math.max(root.modifyIndex, configuration.modifyIndex),
    };
  }

  /** A secondary datacenter keeps the keys of its earlier configurations, too. */
  #signerOf({ cert }: CaRootRecord): Fields | undefined {
    return this.#all(recordType.key)
      .filter((fields) => fields.text("RootCert") === cert && fields.text("PrivateKey") !== "")
      .sort((left, right) => right.unsigned("ModifyIndex") - left.unsigned("ModifyIndex"))[0];
  }

  #all(wanted: number): readonly Fields[] {
    return this.#records.flatMap(({ type, fields }) => (type === wanted ? [fields] : []));
  }
}
