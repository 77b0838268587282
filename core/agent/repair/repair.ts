/**
 * Takes a repair to the agent that owns the service or the check. A change of the catalog alone
 * would not last, because anti-entropy puts back what the owner has.
 *
 *   any agent ──RPC, for another datacenter──► a server there ──a call in the LAN pool──► owner.ts
 *       └──────────── within the datacenter: no server and no leader is needed ───────────┘
 *
 * A service that no live agent has is removed from the catalog instead.
 *
 *   owner.ts   whether this agent obeys, and what it then does
 */
import type { AgentTokensApi } from "../../api/acl.ts";
import type { Member } from "../../api/cluster.ts";
import type { Repair, RepairApi, Repaired } from "../../api/repair.ts";
import type { Role } from "../../api/role.ts";
import type { WriteOptions } from "../../api/store.ts";
import { foldedKey } from "../../catalog/table.ts";
import { Fields } from "../../codec/fields.ts";
import { decode, encode } from "../../codec/msgpack.ts";
import { decodeRepair, errorReply, repairCall, replyTo } from "../../endpoints/repair.ts";
import { goQuote } from "../../go/text.ts";
import { type CallOutcome, callBytesMax } from "../../serf/calls.ts";
import type { Bytes } from "../../types/bytes.ts";
import { AgentError, type ErrorCode } from "../../types/errors.ts";
import { type Owner, repairForOthers, repairHere } from "./owner.ts";

export interface RepairsOptions extends Owner {
  readonly role: Pick<Role, "acl" | "store" | "cluster" | "callMember" | "encryptsGossip" | "forwardRepair">;
  readonly tokens: AgentTokensApi;
}

/** Each text goes on after "The agent NAME". */
const failures: Readonly<Record<Exclude<CallOutcome["kind"], "answered">, readonly [ErrorCode, string]>> = {
  foreign: ["not-supported", "is an original Consul, which other agents cannot ask. Use its own HTTP API."],
  busy: ["rejected", "was not asked, because too many repairs are under way. Try again in a moment."],
  unreached: ["timeout", "does not answer, and nothing was changed. Check that UDP reaches its gossip port."],
  lost: ["timeout", "has stopped answering, and may have carried out the request. Look at its state, or try again."],
};

export class Repairs implements RepairApi {
  readonly #options: RepairsOptions;

  constructor(options: RepairsOptions) {
    this.#options = options;
  }

  async carryOut(repair: Repair, where: WriteOptions = {}): Promise<Repaired> {
    const { role, config, tokens } = this.#options;
    const options = { ...where, token: tokens.toSend(where.token) };
    const datacenter = options.datacenter || config().datacenter;
    if (datacenter === config().datacenter) return this.#inDatacenter(repair, options, repairHere);
    try {
      return await role.forwardRepair(through(repair, config().advertiseAddr), { ...options, datacenter });
    } catch (error) {
      if (!(error instanceof AgentError && error.code === "not-supported" && error.message.includes("rpc: can't find")))
        throw error;
      const message = `The way to ${datacenter} leads through an original Consul server, which passes no repair on. Ask an agent there.`;
      throw new AgentError("not-supported", { message, cause: error });
    }
  }

  /** Takes a repair that has arrived at this server's RPC port. */
  onForwarded(repair: Repair, token: string): Promise<Repaired> {
    return this.#inDatacenter(repair, { token }, repairForOthers);
  }

  /** Answers another member of the LAN pool. Never rejects. */
  async onCall(request: Bytes, callerAddress: string): Promise<Bytes> {
    const carryOut = (args: Fields) =>
      repairForOthers(this.#options, through(decodeRepair(args), callerAddress), args.text("Token"));
    const answer = encode(await replyTo(() => carryOut(new Fields(decode(request)))));
    return answer.length <= callBytesMax ? answer : encode(errorReply(tooLarge("answer")));
  }

  async #inDatacenter(repair: Repair, options: WriteOptions, atSelf: typeof repairHere): Promise<Repaired> {
    const { role, config } = this.#options;
    const { token = "" } = options;
    // The catalog ignores the case of names, and gossip does not.
    const named = role.cluster.members("lan").filter(({ name }) => foldedKey(name) === foldedKey(repair.node));
    const owner = named.find(({ status }) => status === "alive");
    const mayUseCatalog = repair.kind === "service/deregister" && repair.sparesCatalog !== true;
    if (owner === undefined) {
      if (mayUseCatalog) return this.#removeFromCatalog(repair, options);
      const { access } = await role.acl.resolve(token);
      throw noAgent(
        repair.node,
        named.find(({ name }) => access.allows("node", "read", name)),
      );
    }
    try {
      return await (owner.name === config().nodeName
        ? atSelf(this.#options, repair, token)
        : this.#call({ ...repair, node: owner.name }, token));
    } catch (error) {
      if (mayUseCatalog && error instanceof AgentError && error.code === "not-found")
        return this.#removeFromCatalog(repair, options);
      throw error;
    }
  }

  async #call(repair: Repair, token: string): Promise<Repaired> {
    const { role, config } = this.#options;
    const isEncrypted = role.encryptsGossip();
    if (token !== "" && !isEncrypted && config().acl.isEnabled) throw inTheClear(repair.node);
    const { args, result } = repairCall(repair);
    const request = encode({ ...args, Token: isEncrypted ? token : "" });
    if (request.length > callBytesMax) throw tooLarge("request");
    const outcome = await role.callMember(repair.node, request);
    if (outcome.kind === "answered") return result(decode(outcome.answer));
    const [code, text] = failures[outcome.kind];
    throw new AgentError(code, { message: `The agent ${goQuote(repair.node)} ${text}` });
  }

  async #removeFromCatalog({ node, id }: Repair, options: WriteOptions): Promise<Repaired> {
    const { store } = this.#options.role;
    const { answer } = await store.read<"nodeInfo">({ kind: "nodeInfo", node }, { ...options, consistency: "default" });
    if (answer?.services.some((service) => service.id === id) !== true)
      throw new AgentError("not-found", { message: `The node ${goQuote(node)} has no service with the ID ${goQuote(id)}.` });
    const result = await store.write({ kind: "deregister", node, serviceId: id, checkId: undefined, now: store.now() }, options);
    if (result.kind === "rejected") throw new AgentError("rejected", { message: result.message });
    return { at: "catalog" };
  }
}

function through(repair: Repair, address: string): Repair {
  return { ...repair, via: [...(repair.via ?? []), address] };
}

function noAgent(node: string, member: Member | undefined): AgentError {
  if (member === undefined)
    return new AgentError("not-found", { message: `No agent is named ${goQuote(node)}. \`consul members\` lists all agents.` });
  const message = `The agent ${goQuote(node)} cannot be asked: its status is "${member.status}". Start it again, or remove the node.`;
  return new AgentError("rejected", { message });
}

function inTheClear(node: string): AgentError {
  const message = `The agent ${goQuote(node)} was not asked, because gossip would carry the token unencrypted. Set \`encrypt\`, or use that agent's own HTTP API.`;
  return new AgentError("rejected", { message });
}

function tooLarge(what: "request" | "answer"): AgentError {
  const message = `The ${what} exceeds the ${callBytesMax} bytes that agents pass on. Use the HTTP API of the node's own agent.`;
  return new AgentError("too-large", { message });
}
