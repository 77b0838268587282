/**
 * AutoEncrypt.Sign serves callers that have no certificate yet. Consul's clients then follow
 * ConnectCA.Roots, and renew through ConnectCA.Sign.
 */
import type { Issued } from "../api/ca.ts";
import type { WriteOptions } from "../api/store.ts";
import type { Answers } from "../catalog/queries.ts";
import { Fields } from "../codec/fields.ts";
import type { LogIndex } from "../types/ids.ts";
import { decodeRoots, encodeIssued, encodeRoots } from "./connect-ca.ts";
import { type Call, type NamedHandler, writeCall } from "./method.ts";

/** A client's certificate, and the authorities that it is to trust. All texts are PEM. */
export interface Enrolment {
  readonly cert: string;
  readonly roots: Answers["caRoots"];
  readonly manualRoots: readonly string[];
  readonly verifyServerHostname: boolean;
}

export interface Enroller {
  /** Demands node:write for the node in the request. */
  enrol(request: string, caller: WriteOptions): Promise<Enrolment & Issued & { readonly rootsIndex: LogIndex }>;
}

const enrolMethod = "AutoEncrypt.Sign";

export function enrolHandler(ca: Enroller): NamedHandler {
  return [
    enrolMethod,
    async (args, { cancel }) => {
      const signed = await ca.enrol(args.text("CSR"), { token: args.text("Token"), cancel });
      return {
        IssuedCert: encodeIssued(signed),
        ConnectCARoots: { ...encodeRoots(signed.roots), Index: signed.rootsIndex },
        ManualCARoots: signed.manualRoots,
        VerifyServerHostname: signed.verifyServerHostname,
      };
    },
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
