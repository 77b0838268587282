/** ConnectCA.*: the roots, the configuration, and certificates for services, agents and datacenters. */
import { writeRoots } from "../api/ca-roots.ts";
import type { CaApi, Issued } from "../api/ca.ts";
import type { ReadOptions } from "../api/store.ts";
import type { CaRootRecord } from "../catalog/ca-records.ts";
import type { Answers } from "../catalog/queries.ts";
import type { Indexed } from "../catalog/records.ts";
import { Fields } from "../codec/fields.ts";
import type { CaConfiguration } from "../connect/ca-settings.ts";
import { parseSpiffe } from "../connect/spiffe.ts";
import type { Cancel } from "../types/cancel.ts";
import { AgentError, messageOf } from "../types/errors.ts";
import { isObject } from "../types/json.ts";
import { type Call, type NamedHandler, readCall, type Served, writeCall } from "./method.ts";
import { decodeQueryOptions } from "./query-options.ts";
import { type ReadMethod, readHandlers } from "./read-method.ts";
import {
  decodeJson,
  encodeJsonObject,
  encodeMap,
  encodeTime,
  indexField,
  type Struct,
  stringMapField,
  structs,
  timeField,
} from "./wire-values.ts";

type Roots = Answers["caRoots"];

export interface ServedCa extends CaApi {
  /** Signs the request of a secondary datacenter. Both texts are PEM. */
  signIntermediate(request: string, cancel: Cancel): Promise<string>;
}

const methods = {
  sign: "ConnectCA.Sign",
  signIntermediate: "ConnectCA.SignIntermediate",
  get: "ConnectCA.ConfigurationGet",
  set: "ConnectCA.ConfigurationSet",
};

/** Consul's clients recognise this text, and back off. */
export function signerIsBusy(): AgentError {
  return new AgentError("rate-limited", { message: "Rate limit reached, try again later" });
}

export const caRoots: ReadMethod<"caRoots"> = {
  method: "ConnectCA.Roots",
  kind: "caRoots",
  encode: () => ({}),
  decode: () => ({ kind: "caRoots" }),
  encodeAnswer: encodeRoots,
  decodeAnswer: decodeRoots,
};

export function caHandlers(served: Served, ca: ServedCa): readonly NamedHandler[] {
  return [
    ...readHandlers(served, caRoots),
    [
      methods.sign,
      async (args, { cancel }) => encodeIssued(await ca.sign(args.text("CSR"), { token: args.text("Token"), cancel })),
    ],
    [methods.signIntermediate, (args, { cancel }) => ca.signIntermediate(args.text("CSR"), cancel)],
    [
      methods.get,
      async (args, { cancel }) => {
        const found = await ca.configuration({ consistency: decodeQueryOptions(args).consistency, cancel });
        return { ...encodeConfiguration(found), CreateIndex: found.createIndex, ModifyIndex: found.modifyIndex };
      },
    ],
    [methods.set, (args, { cancel }) => ca.configure(decodeCaConfiguration(args.fields("Config")), { cancel }).then(() => null)],
  ];
}

/** The authority of the servers that `servers` reaches. */
export function remoteCa(servers: { call<Reply>(call: Call<Reply>, where?: Partial<ReadOptions>): Promise<Reply> }): CaApi {
  return {
    sign(request, where) {
      const call = writeCall(methods.sign, { CSR: request }, (reply) => decodeIssued(new Fields(reply)));
      return servers.call(call, where).catch((error: unknown) => {
        throw messageOf(error).endsWith(signerIsBusy().message) ? signerIsBusy() : error;
      });
    },
    configuration(where) {
      const call = readCall(methods.get, {}, (reply) => decodeCaConfiguration(new Fields(reply)));
      return servers.call(call, where);
    },
    configure(configuration, where) {
      const call = writeCall(methods.set, { Config: encodeConfiguration(configuration) }, () => undefined);
      return servers.call(call, where);
    },
  };
}

export function signIntermediateCall(request: string): Call<string> {
  return writeCall(methods.signIntermediate, { CSR: request }, (reply) => new Fields(new Map([["reply", reply]])).text("reply"));
}

export function encodeIssued({ serial, cert, uri, notBefore, notAfter, index }: Issued): Struct {
  const id = parseSpiffe(uri);
  return {
    SerialNumber: serial,
    CertPEM: cert,
    ...(id?.kind === "service" && { Service: id.service, ServiceURI: uri }),
    ...(id?.kind === "agent" && { Agent: id.node, AgentURI: uri }),
    ValidAfter: encodeTime(notBefore),
    ValidBefore: encodeTime(notAfter),
    CreateIndex: index,
    ModifyIndex: index,
  };
}

function decodeIssued(fields: Fields): Issued {
  return {
    serial: fields.text("SerialNumber"),
    cert: fields.text("CertPEM"),
    uri: fields.text("ServiceURI") || fields.text("AgentURI"),
    notBefore: timeField(fields, "ValidAfter") ?? 0,
    notAfter: timeField(fields, "ValidBefore") ?? 0,
    index: indexField(fields, "ModifyIndex"),
  };
}

export function encodeRoots(roots: Roots): Struct {
  return writeRoots(roots, encodeTime);
}

export function decodeRoots(fields: Fields): Roots {
  const roots = structs(fields, "Roots").map(decodeRoot);
  return { roots, activeId: fields.text("ActiveRootID"), trustDomain: fields.text("TrustDomain") };
}

export function decodeRoot(fields: Fields): CaRootRecord {
  return {
    id: fields.text("ID"),
    name: fields.text("Name"),
    serial: String(fields.uint64("SerialNumber")),
    keyId: fields.text("SigningKeyID"),
    clusterId: fields.text("ExternalTrustDomain"),
    notBefore: timeField(fields, "NotBefore") ?? 0,
    notAfter: timeField(fields, "NotAfter") ?? 0,
    cert: fields.text("RootCert"),
    intermediates: fields.texts("IntermediateCerts"),
    keyKind: { type: fields.text("PrivateKeyType"), bits: fields.unsigned("PrivateKeyBits") },
    createIndex: indexField(fields, "CreateIndex"),
    modifyIndex: indexField(fields, "ModifyIndex"),
  };
}

function encodeConfiguration({ provider, config, state, isForced }: CaConfiguration): Struct {
  return { Provider: provider, Config: encodeJsonObject(config), State: encodeMap(state), ForceWithoutCrossSigning: isForced };
}

export function decodeCaConfiguration(fields: Fields): CaConfiguration & Indexed {
  const config = decodeJson(fields.value("Config"));
  return {
    provider: fields.text("Provider"),
    config: isObject(config) ? config : {},
    state: stringMapField(fields, "State"),
    isForced: fields.flag("ForceWithoutCrossSigning"),
    createIndex: indexField(fields, "CreateIndex"),
    modifyIndex: indexField(fields, "ModifyIndex"),
  };
}
