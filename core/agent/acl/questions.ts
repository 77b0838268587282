/** Answers questions about the rights of a token. Those about another's token need "acl:read". */
import { anonymous, type Caller } from "../../acl/acl.ts";
import { Advice } from "../../acl/advice.ts";
import type { Denials } from "../../acl/denials.ts";
import { noSuchAccessor, type Suggestion } from "../../acl/questions.ts";
import type { AclApi } from "../../api/acl.ts";
import type { AclQuestion, AclRequestOf } from "../../api/acl-admin.ts";
import type { StoreApi } from "../../api/store.ts";
import type { TokenRecord } from "../../catalog/acl-records.ts";
import { idFault } from "../../catalog/uuid.ts";
import { keepsTokens } from "../../config/acl.ts";
import type { AgentConfig } from "../../config/config.ts";
import { aclCall } from "../../endpoints/acl.ts";
import type { Call } from "../../endpoints/method.ts";
import { inTurns } from "../../time/turns.ts";
import { AgentError, unreachable } from "../../types/errors.ts";
import type { Millis, NodeId } from "../../types/ids.ts";
import { Callers, hasExpired } from "../guard/callers.ts";
import { find, type Ground } from "./records.ts";

const denialsTimeout: Millis = 2000;

export interface QuestionGround extends Ground {
  readonly config: Pick<AgentConfig, "acl" | "datacenter">;
  readonly nodeId: NodeId;
  readonly acl: Pick<AclApi, "resolve" | "demand">;
  readonly denials: Pick<Denials, "of">;
  readonly group: { servers(): readonly { readonly id: NodeId; readonly address: string }[] };
  readonly calls: { at<Reply>(server: NodeId, call: Call<Reply>, timeout: Millis, token: string): Promise<Reply> };
  readonly datacenters: { store(datacenter: string): Pick<StoreApi, "read"> };
}

export async function answer(ground: QuestionGround, question: AclQuestion, secret: string): Promise<unknown> {
  const caller = await ground.acl.resolve(secret);
  if (question.kind === "authorize") return question.permissions.map((permission) => caller.access.decide(permission).isAllowed);
  const accessor = question.accessor.toLowerCase();
  const isOwn = accessor === "" || accessor === caller.accessor.toLowerCase();
  // All strangers share the anonymous token, and its denials name what the others asked for.
  const isShared = question.kind !== "explain" && caller.accessor === anonymous.accessor;
  if (!isOwn || isShared) ground.acl.demand(caller, { resource: "acl", action: "read" });
  const subject = isOwn ? caller : await callerByAccessor(ground, accessor, secret);
  switch (question.kind) {
    case "explain":
      return inTurns(ground.clock, (await adviceAbout(ground, subject)).explain(question.permission));
    case "suggest":
      return suggest(ground, subject, question, secret);
    case "denials":
      return ground.denials.of(subject.accessor);
    default:
      return unreachable(question);
  }
}

function adviceAbout({ clock, config }: QuestionGround, subject: Caller): Promise<Advice> {
  return inTurns(clock, Advice.about(subject, config.datacenter));
}

/** Asks all servers, because each one remembers only the requests that it has denied itself. */
async function suggest(
  ground: QuestionGround,
  subject: Caller,
  { denied }: AclRequestOf<"suggest">,
  secret: string,
): Promise<Suggestion> {
  const { nodeId, group, calls, denials, clock } = ground;
  const call = aclCall({ kind: "denials", accessor: subject.accessor }, secret);
  const others = group.servers().filter(({ id }) => id !== nodeId);
  const answers = await Promise.all(others.map(({ id }) => calls.at(id, call, denialsTimeout, secret).catch(() => undefined)));
  const all = [...denied, ...denials.of(subject.accessor), ...answers.flatMap((permissions) => permissions ?? [])];
  const suggestion = await inTurns(clock, (await adviceAbout(ground, subject)).suggest(all));
  const silent = others.filter((_, at) => answers[at] === undefined);
  const gaps = silent.map(({ address }) => `The server at ${address} did not answer, so its denials are missing.`);
  return { ...suggestion, Notes: [...suggestion.Notes, ...gaps] };
}

async function callerByAccessor(ground: QuestionGround, accessor: string, secret: string): Promise<Caller> {
  const token = idFault(accessor) === undefined ? await tokenOf(ground, accessor, secret) : undefined;
  // The text leaves the ID out, because people confuse it with the secret.
  if (token === undefined || hasExpired(token, ground.clock)) throw new AgentError("not-found", { message: noSuchAccessor });
  const roles = token.roles.flatMap(({ id }) => find(ground, "roles", id) ?? []);
  const policies = [token, ...roles].flatMap((holder) => holder.policies.flatMap(({ id }) => find(ground, "policies", id) ?? []));
  return new Callers(ground).of({ token, roles, policies: [...new Set(policies)] });
}

/** Every datacenter has the roles and the policies, but not every one has the tokens. */
async function tokenOf(ground: QuestionGround, id: string, token: string): Promise<TokenRecord | undefined> {
  if (keepsTokens(ground.config)) return find(ground, "tokens", id);
  const datacenter = ground.config.acl.primaryDatacenter;
  const read = await ground.datacenters
    .store(datacenter)
    .read<"aclToken">({ kind: "aclToken", id }, { datacenter, token, consistency: "default" });
  return read.answer?.isLocal === false ? read.answer : undefined;
}
