/** Internal.KeyringOperation: listing and changing the keys that encrypt gossip. */

import { Fields } from "../../formats/codec/fields.ts";
import { type Encodable, Malformed, type Value } from "../../formats/codec/msgpack.ts";
import { keyringResponseShape } from "../../state/catalog/model/operator-shapes.ts";
import type { KeyringApi, KeyringRequest, KeyringResponse } from "../api/keyring.ts";
import type { NamedHandler } from "./dispatch/method.ts";
import { encodeQueryMeta, encodeQueryOptions } from "./wire/query-options.ts";
import { wireReader, wireWriter } from "./wire/record-codec.ts";

const operations: readonly KeyringRequest["operation"][] = ["list", "install", "use", "remove"];
const relayFactorMax = 255;

const encodeResponse = wireWriter(keyringResponseShape);
const decodeResponse = wireReader(keyringResponseShape);

export function encodeKeyringRequest(request: KeyringRequest, datacenter: string): Encodable {
  return {
    ...encodeQueryOptions({ consistency: "default", token: request.token ?? "", minIndex: 0, wait: 0 }),
    Datacenter: datacenter,
    Forwarded: request.forwarded ?? false,
    Key: request.key,
    LocalOnly: request.localOnly,
    Operation: request.operation,
    RelayFactor: request.relayFactor,
  };
}

/** Throws `Malformed`. */
export function decodeKeyringRequest(fields: Fields): KeyringRequest {
  const token = fields.text("Token");
  const named = fields.text("Operation");
  const operation = operations.find((known) => known === named);
  if (operation === undefined) throw new Malformed("Operation is not one of list, install, use and remove");
  return {
    operation,
    key: fields.text("Key"),
    relayFactor: fields.unsigned("RelayFactor", relayFactorMax),
    localOnly: fields.flag("LocalOnly"),
    forwarded: fields.flag("Forwarded"),
    ...(token && { token }),
  };
}

export function encodeKeyringResponses(responses: readonly KeyringResponse[]): Encodable {
  return { ...encodeQueryMeta({ index: 0, knownLeader: false, lastContact: 0 }), Responses: responses.map(encodeResponse) };
}

/** Throws `Malformed`. */
export function decodeKeyringResponses(reply: Value): readonly KeyringResponse[] {
  return new Fields(reply).list("Responses").map((value) => decodeResponse(new Fields(value)));
}

export function keyringHandlers(keyring: KeyringApi): readonly NamedHandler[] {
  return [
    // Consul's servers leave `Datacenter` empty in this request. It always concerns the server that
    // receives it.
    ["Internal.KeyringOperation", async (args) => encodeKeyringResponses(await keyring.run(decodeKeyringRequest(args)))],
  ];
}
