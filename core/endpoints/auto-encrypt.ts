/**
 * The methods behind `auto_encrypt`. AutoEncrypt.Sign serves callers that have no certificate yet.
 * Consul's clients then follow ConnectCA.Roots, and renew through ConnectCA.Sign.
 */
import type { Answers } from "../catalog/queries.ts";
import { Fields } from "../codec/fields.ts";
import { trustDomain } from "../connect/automatic.ts";
import type { Validity } from "../ports/certificates.ts";
import type { Cancel } from "../types/cancel.ts";
import type { LogIndex } from "../types/ids.ts";
import { type Call, type NamedHandler, refused, type Served, writeCall } from "./method.ts";
import { type ReadMethod, readHandlers } from "./read-method.ts";
import { encodeTime, type Struct, structs } from "./wire-values.ts";

type Roots = Answers["caRoots"];

/** A client's certificate, and the authorities that it is to trust. All texts are PEM. */
export interface Enrolment {
  readonly cert: string;
  readonly roots: Roots;
  readonly manualRoots: readonly string[];
  readonly verifyServerHostname: boolean;
}

export interface Signed extends Enrolment, Validity {
  readonly node: string;
  readonly uri: string;
  readonly serial: string;
  readonly rootsIndex: LogIndex;
  /** Consul's clients take a renewed certificate only if this has grown. */
  readonly index: LogIndex;
}

export interface Signer {
  /** Demands node:write for the node in the request. */
  sign(request: string, caller: { readonly token: string; readonly cancel: Cancel }): Promise<Signed>;
}

const enrolMethod = "AutoEncrypt.Sign";

export const caRoots: ReadMethod<"caRoots"> = {
  method: "ConnectCA.Roots",
  kind: "caRoots",
  encode: () => ({}),
  decode: () => ({ kind: "caRoots" }),
  encodeAnswer: encodeRoots,
  decodeAnswer: decodeRoots,
};

/** `signer` is undefined without `auto_encrypt.allow_tls`. */
export function autoEncryptHandlers(served: Served, signer: Signer | undefined): readonly NamedHandler[] {
  if (signer === undefined)
    return [[enrolMethod, () => Promise.reject(refused("AutoEncrypt.AllowTLS must be enabled in order to use this endpoint"))]];
  const sign = (args: Fields, cancel: Cancel) => signer.sign(args.text("CSR"), { token: args.text("Token"), cancel });
  return [
    [enrolMethod, async (args, { cancel }) => encodeEnrolment(await sign(args, cancel))],
    ["ConnectCA.Sign", async (args, { cancel }) => encodeIssued(await sign(args, cancel))],
    ...readHandlers(served, caRoots),
  ];
}

export function enrolCall(request: string): Call<Enrolment> {
  return writeCall(enrolMethod, { CSR: request }, (reply) => {
    const fields = new Fields(reply);
    return {
      cert: fields.fields("IssuedCert").text("CertPEM"),
      roots: decodeRoots(fields.fields("ConnectCARoots")),
      manualRoots: fields.texts("ManualCARoots"),
      verifyServerHostname: fields.flag("VerifyServerHostname"),
    };
  });
}

function encodeEnrolment(signed: Signed): Struct {
  return {
    IssuedCert: encodeIssued(signed),
    ConnectCARoots: { ...encodeRoots(signed.roots), Index: signed.rootsIndex },
    ManualCARoots: signed.manualRoots,
    VerifyServerHostname: signed.verifyServerHostname,
  };
}

function encodeIssued(signed: Signed): Struct {
  return {
    SerialNumber: signed.serial,
    CertPEM: signed.cert,
    Agent: signed.node,
    AgentURI: signed.uri,
    ValidAfter: encodeTime(signed.notBefore),
    ValidBefore: encodeTime(signed.notAfter),
    CreateIndex: signed.index,
    ModifyIndex: signed.index,
  };
}

function encodeRoots({ roots, activeId }: Roots): Struct {
  return {
    ActiveRootID: activeId,
    TrustDomain: roots[0] === undefined ? "" : trustDomain(roots[0].clusterId),
    Roots: roots.map(({ id, keyId, clusterId, cert }) => ({
      ID: id,
      Name: "Consul CA Root Cert",
      SigningKeyID: keyId,
      ExternalTrustDomain: clusterId,
      RootCert: cert,
      Active: id === activeId,
      PrivateKeyType: "ec",
      PrivateKeyBits: 256,
    })),
  };
}

function decodeRoots(fields: Fields): Roots {
  const roots = structs(fields, "Roots").map((root) => ({
    id: root.text("ID"),
    keyId: root.text("SigningKeyID"),
    clusterId: root.text("ExternalTrustDomain"),
    cert: root.text("RootCert"),
  }));
  return { roots, activeId: fields.text("ActiveRootID") };
}
