/** Carries a newcomer's request to the issuer: by RPC to a server, by HTTP to a rendezvous. */
import { refuse } from "../../config/values.ts";
import { redeemCall } from "../../endpoints/invites.ts";
import { describeIssuer, isOnLoopback } from "../../acl/join-code.ts";
import {
  type Grant,
  type Enrollment,
  openAnswer,
  type RedeemRequest,
  redeemPath,
  sealRequest,
} from "../../acl/join-code-exchange.ts";
import type { Denial, Obstacle } from "../../catalog/join-code-records.ts";
import type { Address, Runtime } from "../../ports/mod.ts";
import { callOnce, RpcClient } from "../../rpc/client.ts";
import { firstByte } from "../../rpc/first-byte.ts";
import { text, utf8 } from "../../types/bytes.ts";
import { AgentError, messageOf } from "../../types/errors.ts";
import type { Millis } from "../../types/ids.ts";
import { isObject, type Json, type JsonObject } from "../../types/json.ts";
import { oneLine } from "../../types/one-line.ts";

export type EnrollRuntime = Required<Pick<Runtime, "clock" | "crypto" | "host" | "streams" | "httpClient" | "openStorage">> &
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

interface Applicant extends Enrollment {
  /** Unless a grant brings TLS, a server with `verify_incoming` would not serve this agent. */
  readonly lacksTls?: boolean;
  /** The reason why no grant can bring this agent TLS, with the remedy. */
  readonly tlsFault?: string | undefined;
}

function explain(reason: Denial | Obstacle, { issuer, node, tlsFault }: Applicant): string {
  const again = "Then start it again with the same code";
  switch (reason) {
    case "needs-tls": {
      const remedy =
        "its servers give this agent no certificate. Give it ca_file and verify_server_hostname, with cert_file and key_file, " +
        "as in the folder client/ of `consul tls init`";
      return `The cluster demands TLS, and ${tlsFault ?? remedy}. ${again}`;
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
export async function redeem(newcomer: Applicant, runtime: EnrollRuntime, tell: (sentence: string) => void): Promise<Grant> {
  const { issuer } = newcomer;
  for (let attempt = 0; ; attempt++) {
    const outcome = await ask(newcomer, runtime).catch((error: unknown) => ({ problem: messageOf(error) }));
    if (typeof outcome === "string") throw refuse(explain(outcome, newcomer));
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

async function ask(newcomer: Applicant, runtime: EnrollRuntime): Promise<Grant | Denial | Obstacle> {
  const { issuer } = newcomer;
  const web = runtime.crypto.web();
  const request = await sealRequest(web, newcomer);
  const { answer, demandsTls } =
    issuer.kind === "server"
      ? await askServer(issuer.address, request, runtime, newcomer)
      : { answer: await askRendezvous(issuer.url, request, runtime), demandsTls: false };
  const outcome = await openAnswer(web, newcomer, answer);
  if (outcome === undefined) throw refuse("the answer does not come from the code's issuer");
  // A server of an earlier release brings no TLS. The key pair may ask again at no cost.
  return typeof outcome !== "string" && demandsTls && newcomer.lacksTls && outcome.tls === undefined ? "needs-tls" : outcome;
}

async function askServer(
  address: Address,
  request: RedeemRequest,
  runtime: EnrollRuntime,
  { tlsFault }: Applicant,
): Promise<{ readonly answer: JsonObject; readonly demandsTls: boolean }> {
  const client = new RpcClient(runtime);
  const { method, args, result } = redeemCall(request);
  try {
    return {
      answer: result(await client.call(address, method, args, { timeout }).finally(() => client.close())),
      demandsTls: false,
    };
  } catch (error) {
    const { clock, streams, tls } = runtime;
    if (tls === undefined || !(error instanceof AgentError) || error.code !== "connection-closed") throw error;
    // A server with `verify_incoming` hangs up on plain text. Its certificate needs no check,
    // because the code seals both the request and the answer.
    const stream = await streams.connect(address, { timeout });
    stream.write(Uint8Array.of(firstByte.tlsInsecure));
    const secure = await tls.wrap(stream, "client", { verifyPeer: false }).catch(() => Promise.reject(error));
    if (tlsFault === undefined)
      return { answer: result(await callOnce(secure, { clock, timeout }, method, args)), demandsTls: true };
    secure.abort(error);
    return { answer: { Denied: "needs-tls" }, demandsTls: true };
  }
}

async function askRendezvous(url: string, request: RedeemRequest, { httpClient }: EnrollRuntime): Promise<JsonObject> {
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
