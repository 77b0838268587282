/** Carries a new agent's request to the issuer: by RPC to a server, by HTTP to a rendezvous. */

import { configError } from "../../core/config/schema/values.ts";
import {
  type Address,
  AgentError,
  isObject,
  type Json,
  type JsonObject,
  type Millis,
  messageOf,
  oneLine,
  type Runtime,
  text,
  utf8,
} from "../../core/interfaces/plugin/mod.ts";
import type { ByteStream } from "../../core/ports/streams.ts";
import { callOnce, RpcClient } from "../../core/protocols/rpc/client.ts";
import { firstByte } from "../../core/protocols/rpc/first-byte.ts";
import type { EnrollmentRejectReason, JoinCodeRejectReason } from "../../core/state/catalog/model/join-code-records.ts";
import { describeIssuer, isOnLoopback } from "../shared/join-code.ts";
import {
  type JoinGrant,
  openResponse,
  type RedeemParameters,
  type RedeemRequest,
  redeemPath,
  sealRequest,
} from "../shared/join-code-exchange.ts";
import { redeemCall } from "./wire.ts";

export type EnrollRuntime = Required<Pick<Runtime, "clock" | "crypto" | "host" | "streams" | "httpClient" | "openStorage">> &
  Pick<Runtime, "tls">;

/** The delay after each attempt that got no response. The total is longer than an election. */
const retryDelays: readonly Millis[] = [100, 1000, 2000, 4000, 8000];
const timeout: Millis = 10_000;
const responseBytesMax = 16 * 1024;
const failureLengthMax = 1000;

const denials: Readonly<Record<JoinCodeRejectReason, string>> = {
  unknown: "is not known: it was revoked, has expired, or is for another cluster",
  expired: "has expired",
  "used-up": "is used up",
};

interface TlsEnrollment extends RedeemParameters {
  /** Why a grant cannot set up TLS for this agent, and how to fix that. */
  readonly tlsError?: string | undefined;
}

function explain(reason: JoinCodeRejectReason | EnrollmentRejectReason, { issuer, node, tlsError }: TlsEnrollment): string {
  const again = "Then start it again with the same code";
  switch (reason) {
    case "needs-tls": {
      const remedy =
        "its servers give this agent no certificate. Give it ca_file and verify_server_hostname, with cert_file and key_file, " +
        "as in the folder client/ of `consul tls init`. If the servers have auto_encrypt, a token in acl.tokens.agent is enough";
      return `The cluster demands TLS, and ${tlsError ?? remedy}. ${again}`;
    }
    case "name-taken":
      return (
        `The cluster already has a node or an agent token named "${node}". Give this agent another name with -node. ` +
        `If it replaces that node, run \`consul force-leave -prune ${node}\`, and delete the node's token ` +
        `(\`consul acl token list\`). ${again}`
      );
    case "name-invalid":
      return `An agent token needs a node name of at most 64 letters, digits, ".", "-" and "_". Give this agent one with -node. ${again}`;
    default:
      return `The join code ${denials[reason]}. \`consul ${issuer.kind === "server" ? "" : "rendezvous "}invite\` makes a new one`;
  }
}

/** Rejects with `config-invalid` if the issuer denies the code, demands TLS, or never answers. */
export async function redeem(
  enrollment: TlsEnrollment,
  runtime: EnrollRuntime,
  print: (sentence: string) => void,
): Promise<JoinGrant> {
  const { issuer } = enrollment;
  for (let attempt = 0; ; attempt++) {
    const outcome = await tryRedeem(enrollment, runtime).catch((error: unknown) => ({ error: messageOf(error) }));
    if (typeof outcome === "string") throw configError(explain(outcome, enrollment));
    if (!("error" in outcome)) return outcome;
    const failure = oneLine(`Cannot redeem the join code with ${describeIssuer(issuer)}: ${outcome.error}`, failureLengthMax);
    const pause = retryDelays[attempt];
    if (pause === undefined) {
      const remedy = isOnLoopback(issuer)
        ? `That is a loopback address, so the code works only on the ${issuer.kind}'s own machine`
        : "Check that it runs and that this machine can reach it, then start the agent again";
      throw configError(`${failure}. ${remedy}`);
    }
    print(`${failure}. Trying again`);
    await new Promise<void>((resolve) => runtime.clock.after(pause, resolve));
  }
}

async function tryRedeem(
  enrollment: TlsEnrollment,
  runtime: EnrollRuntime,
): Promise<JoinGrant | JoinCodeRejectReason | EnrollmentRejectReason> {
  const { issuer } = enrollment;
  const web = runtime.crypto.web();
  const request = await sealRequest(web, enrollment);
  const response =
    issuer.kind === "server"
      ? await sendToServer(issuer.address, request, runtime, enrollment)
      : await sendToRendezvous(issuer.url, request, runtime);
  const outcome = await openResponse(web, enrollment, response);
  if (outcome === undefined) throw configError("the response does not come from the code's issuer");
  return outcome;
}

async function sendToServer(
  address: Address,
  request: RedeemRequest,
  runtime: EnrollRuntime,
  { tlsError }: TlsEnrollment,
): Promise<JsonObject> {
  const { method, args, result } = redeemCall(request);

  // TLS comes first, because a server with `verify_incoming` warns of each plain-text connection.
  const secure = tlsError === undefined ? await connectWithTls(address, runtime) : undefined;
  if (secure !== undefined) return result(await callOnce(secure, { clock: runtime.clock, timeout }, method, args));

  const client = new RpcClient(runtime);
  try {
    return result(await client.call(address, method, args, { timeout }).finally(() => client.close()));
  } catch (error) {
    if (tlsError === undefined || !(error instanceof AgentError) || error.code !== "connection-closed") throw error;

    // This agent cannot join a cluster that demands TLS, so it must not spend a use of the code.
    const probe = await connectWithTls(address, runtime);
    if (probe === undefined) throw error;
    probe.abort(error);
    return { Denied: "needs-tls" };
  }
}

/**
 * Undefined if the server or this runtime has no TLS. Neither the certificate nor a fallback to
 * plain text needs a check, because the code seals both the request and the response.
 */
async function connectWithTls(address: Address, { streams, tls }: EnrollRuntime): Promise<ByteStream | undefined> {
  if (tls === undefined) return undefined;
  const stream = await streams.connect(address, { timeout });
  stream.write(Uint8Array.of(firstByte.tlsInsecure));
  return tls.wrap(stream, "client", { verifyPeer: false, timeout }).catch(() => undefined);
}

async function sendToRendezvous(url: string, request: RedeemRequest, { httpClient }: EnrollRuntime): Promise<JsonObject> {
  const { status, body } = await httpClient.request({
    method: "POST",
    url: url + redeemPath,
    headers: { "Content-Type": "application/json" },
    body: utf8(JSON.stringify(request)),
    timeout,
    responseBytesMax,
    closeAfter: true,
  });
  if (status !== 200) throw configError(`the response has the status ${status}`);
  const response = JSON.parse(text(body)) as Json;
  return isObject(response) ? response : {};
}
