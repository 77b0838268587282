/** Catalog.GatewayServices and Internal.GatewayServiceDump: the services behind a gateway. */
import type { GatewayInstance, GatewayLinkRecord } from "../catalog/model/connect-records.ts";
import type { Fields } from "../codec/fields.ts";
import { Malformed } from "../codec/msgpack.ts";
import { type GatewayLink, linkShape } from "../connect/gateways.ts";
import { decodeShaped, encodeShaped } from "./wire/config-entry.ts";
import { listAnswers, type ReadMethod } from "./dispatch/read-method.ts";
import { decodeCheckedInstance, encodeCheckedInstance } from "./wire/records.ts";
import type { Struct } from "./wire/values.ts";

export const gatewayServices: ReadMethod<"gatewayServices"> = {
  method: "Catalog.GatewayServices",
  kind: "gatewayServices",
  encode: ({ gateway }) => ({ ServiceName: gateway }),
  decode: (fields) => ({ kind: "gatewayServices", gateway: fields.text("ServiceName") }),
  ...listAnswers("Services", encodeLink, decodeLink),
};

export const gatewayDump: ReadMethod<"gatewayDump"> = {
  method: "Internal.GatewayServiceDump",
  kind: "gatewayDump",
  encode: ({ gateway }) => ({ ServiceName: gateway }),
  decode: (fields) => ({ kind: "gatewayDump", gateway: fields.text("ServiceName") }),
  ...listAnswers<GatewayInstance>(
    "Dump",
    (item) => ({ ...(item.instance && encodeCheckedInstance(item.instance)), GatewayService: encodeLink(item) }),
    (fields) => ({
      ...decodeLink(fields.fields("GatewayService")),
      ...(fields.value("Service") !== null && { instance: decodeCheckedInstance(fields) }),
    }),
  ),
};

function encodeLink({ link, createIndex, modifyIndex }: GatewayLinkRecord): Struct {
  return { ...encodeShaped(linkShape, link), CreateIndex: createIndex, ModifyIndex: modifyIndex };
}

function decodeLink(fields: Fields): GatewayLinkRecord {
  const link = decodeShaped(linkShape, fields.map) as GatewayLink;
  if (link.Service === undefined) throw new Malformed("a gateway-service mapping has no Service");
  return { link, createIndex: fields.unsigned("CreateIndex"), modifyIndex: fields.unsigned("ModifyIndex") };
}
