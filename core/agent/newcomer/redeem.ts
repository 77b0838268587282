/** Carries a newcomer's request to the issuer: by RPC to a server, by HTTP to a rendezvous. */
import { refuse } from "../../config/values.ts";
import { redeemCall } from "../../endpoints/invites.ts";
import { describeIssuer, isOnLoopback } from "../../invites/code.ts";
import { type Grant, type Newcomer, openAnswer, type RedeemRequest, redeemPath, sealRequest } from "../../invites/exchange.ts";
import type { Denial } from "../../invites/invites.ts";
import type { Address, Runtime } from "../../ports/mod.ts";
import { callOnce, RpcClient } from "../../rpc/client.ts";
import { firstByte } from "../../rpc/first-byte.ts";
import { text, utf8 } from "../../types/bytes.ts";
import { AgentError, messageOf } from "../../types/errors.ts";
import type { Millis } from "../../types/ids.ts";
import { isObject, type Json, type JsonObject } from "../../types/json.ts";
import { oneLine } from "../../types/one-line.ts";

export type NewcomerRuntime = Required<Pick<Runtime, "clock" | "crypto" | "host" | "streams" | "httpClient" | "openStorage">> &
  Pick<Runtime, "tls">;

/** The pause after each attempt that got no answer. Together they outlast an election. */
const pauses: readonly Millis[] = [100, 1000, 2000, 4000, 8000];
const timeout: Millis = 10_000;
const answerBytesMax = 16 * 1024;
const failureLengthMax = 1000;

const denials: Readonly<Record<Denial, string>> = {
  unknown: "is not known: it was revoked, has expired, or is for another cluster",
  expired: "has expired",
  "used-up": "is used up",
};

interface Applicant extends Newcomer {
  /** This agent will show no certificate, so a server with `verify_incoming` would not serve it. */
  readonly lacksTls?: boolean;
}

const tlsDemanded =
  "The cluster demands TLS, and a join code brings no certificate. Give this agent ca_file and verify_server_hostname, " +
  "with cert_file and key_file or with auto_encrypt.tls. Then start it again with the same code";

/** Rejects with `config-invalid` if the issuer denies the code, demands TLS, or never answers. */
export async function redeem(newcomer: Applicant, runtime: NewcomerRuntime, tell: (sentence: string) => void): Promise<Grant> {
  const { issuer } = newcomer;
  for (let attempt = 0; ; attempt++) {
    const outcome = await ask(newcomer, runtime).catch((error: unknown) => ({ problem: messageOf(error) }));
    if (outcome === "needs-tls") throw refuse(tlsDemanded);
    if (typeof outcome === "string") {
      const command = issuer.kind === "server" ? "consul invite" : "consul rendezvous invite";
      throw refuse(`The join code ${denials[outcome]}. \`${command}\` makes a new one`);
    }
    if (!("problem" in outcome)) return outcome;
    const failure = oneLine(`Cannot redeem the join code with ${describeIssuer(issuer)}: ${outcome.problem}`, failureLengthMax);
    const pause = pauses[attempt];
    if (pause === undefined) {
      const remedy = isOnLoopback(issuer)
        ? `That is a loopback address, so the code works only on the ${issuer.kind}'s own machine`
        : "Check that it runs and that this machine can reach it, then start the agent again";
      throw refuse(`${failure}. ${remedy}`);
    }
    tell(`${failure}. Trying again`);
    await new Promise<void>((resolve) => runtime.clock.after(pause, resolve));
  }
}

async function ask(newcomer: Applicant, runtime: NewcomerRuntime): Promise<Grant | Denial | "needs-tls"> {
  const { issuer } = newcomer;
  const web = runtime.crypto.web();
  const request = await sealRequest(web, newcomer);
  const answer = await (issuer.kind === "server"
    ? askServer(issuer.address, request, runtime, newcomer)
    : askRendezvous(issuer.url, request, runtime));
  if (answer === "needs-tls") return answer;
  const outcome = await openAnswer(web, newcomer, answer);
  if (outcome === undefined) throw refuse("the answer does not come from the code's issuer");
  return outcome;
}

async function askServer(
  address: Address,
  request: RedeemRequest,
  runtime: NewcomerRuntime,
  { lacksTls }: Applicant,
): Promise<JsonObject | "needs-tls"> {
  const client = new RpcClient(runtime);
  const { method, args, result } = redeemCall(request);
  try {
    return result(await client.call(address, method, args, { timeout }).finally(() => client.close()));
  } catch (error) {
    const { clock, streams, tls } = runtime;
    if (tls === undefined || !(error instanceof AgentError) || error.code !== "connection-closed") throw error;
    // A server with `verify_incoming` hangs up on plain text. Its certificate needs no check,
    // because the code seals both the request and the answer.
    const stream = await streams.connect(address, { timeout });
    stream.write(Uint8Array.of(firstByte.tlsInsecure));
    const secure = await tls.wrap(stream, "client", { verifyPeer: false }).catch(() => Promise.reject(error));
    if (!lacksTls) return result(await callOnce(secure, { clock, timeout }, method, args));
    secure.abort(error);
    return "needs-tls";
  }
}

async function askRendezvous(url: string, request: RedeemRequest, { httpClient }: NewcomerRuntime): Promise<JsonObject> {
  const { status, body } = await httpClient.request({
    method: "POST",
    url: url + redeemPath,
    headers: { "Content-Type": "application/json" },
    body: utf8(JSON.stringify(request)),
    timeout,
    responseBytesMax: answerBytesMax,
    closeAfter: true,
  });
  if (status !== 200) throw refuse(`the answer has the status ${status}`);
  const answer = JSON.parse(text(body)) as Json;
  return isObject(answer) ? answer : {};
}
