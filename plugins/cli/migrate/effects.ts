/** Sorts the commands in a log of either program by what would be lost with them. */
import { serfHealth } from "../../../core/catalog/model/check-ids.ts";
import type { Command } from "../../../core/catalog/model/commands.ts";
import { Fields } from "../../../core/codec/fields.ts";
import { decode, Malformed } from "../../../core/codec/msgpack.ts";
import type { ArchiveMeta } from "../../../core/archive/format.ts";
import { type Bytes, text } from "../../../core/types/bytes.ts";

export type Effect =
  | { readonly kind: "configuration"; readonly servers: ArchiveMeta["servers"] }
  /** `isAgent` is true if the command has the check that a leader gives to members of gossip. */
  | {
      readonly kind: "register";
      readonly node: string;
      readonly id: string;
      readonly datacenter: string;
      readonly isAgent: boolean;
    }
  | { readonly kind: "deregister"; readonly node: string }
  | { readonly kind: PlainEffect };

type PlainEffect =
  | "none" //                 changes nothing that moves, or is sent again
  | "automatic" //            only the servers themselves write it
  | "initialRestore" //       ends the restore before which Proconsul accepts no write
  | "global" //               a secondary datacenter only copies it from the primary
  | "intentions" //           the same, and Consul also writes it when it converts legacy intentions
  | "intentionsConverted" //  ends that conversion, during which users cannot write intentions
  | "caSettings" //           Consul also writes it when it creates a CA
  | "caRoots" //              the same, and it ends that creation
  | "write";

const builtInPolicyNames: ReadonlySet<string> = new Set(["global-management", "builtin/global-read-only"]);
const isBuiltInId = (id: string): boolean => /^0{8}(-0{4}){3}-0{11}[12]$/.test(id);

export function proconsulEffect(command: Command): Effect {
  if (command.kind === "register") {
    const { node, id, datacenter, checks } = command;
    return { kind: "register", node, id, datacenter, isAgent: checks.some((check) => check.checkId === serfHealth) };
  }
  if (command.kind === "deregister") return { kind: "deregister", node: command.node };
  if (["coordinates", "tombstonesReap"].includes(command.kind)) return { kind: "none" };
  if (command.kind === "restoreEnd") return { kind: command.onlyIfNew ? "initialRestore" : "write" };
  if (isAutomatic(command)) return { kind: "automatic" };
  const isGlobal =
    command.kind === "aclPut" && command.table === "tokens"
      ? !command.record.isLocal
      : "table" in command
        ? ["policies", "roles"].includes(command.table)
        : /^(configEntry|intention)/.test(command.kind);
  return { kind: isGlobal ? "global" : "write" };
}

function isAutomatic(command: Command): boolean {
  if (command.kind === "autopilot") return command.index === 0;
  if (command.kind !== "aclPut")
    return ["barrier", "lockDelaysEnd", "caCreate", "restoreBegin", "restoreChunk", "restoreDiscard"].includes(command.kind);
  const isServerToken = command.table === "tokens" && command.record.description.startsWith("Agent token of the server ");
  return command.index === 0 && (isServerToken || isBuiltInId(command.record.id));
}

const consulType = { register: 0, deregister: 1, intention: 12, ca: 13, tokens: 17, policies: 19, configEntry: 22 } as const;
/**
 * Reaping tombstones, coordinates, the index of leaf certificates, federation states, system
 * metadata, and the checkpoints by which servers compare their logs.
 */
const consulBookkeeping: ReadonlySet<number> = new Set([5, 6, 21, 30, 31, 41]);
/** Intentions, policies and roles. */
const consulGlobalTypes: ReadonlySet<number> = new Set([12, 19, 20, 23, 24]);
/** A user's change of the CA ends with "set-config" or "set-roots-config". */
const consulCaOperations: ReadonlyMap<string, PlainEffect> = new Map([
  ["set-provider-state", "automatic"],
  ["delete-provider-state", "automatic"],
  ["increment-provider-serial", "automatic"],
  ["set-config", "caSettings"],
  ["set-roots", "caRoots"],
  ["set-roots-config", "caRoots"],
]);
/** A flag in the type of a command, which lets earlier versions skip it. */
const ignorable = 128;

/** A command is a type byte and a msgpack value. A chunk of a large command is neither. */
export function consulEffect(command: Bytes): Effect {
  const type = (command[0] ?? 0) & ~ignorable;
  try {
    const value = decode(command.subarray(1));
    if (consulBookkeeping.has(type)) return { kind: "none" };
    // This value is a string of bytes that begins with the entry's kind, as a short msgpack string.
    if (type === consulType.configEntry && value instanceof Uint8Array)
      return { kind: text(value.subarray(1)).startsWith("service-intentions") ? "intentions" : "global" };
    return consulRequestEffect(type, new Fields(value));
  } catch (error) {
    if (error instanceof Malformed) return { kind: "write" };
    throw error;
  }
}

function consulRequestEffect(type: number, request: Fields): Effect {
  const all = (name: string, holds: (item: Fields) => boolean) => request.list(name).every((item) => holds(new Fields(item)));
  if (type === consulType.register) {
    const isAgent = request.fields("Check").text("CheckID") === serfHealth;
    return {
      kind: "register",
      node: request.text("Node"),
      id: request.text("ID"),
      datacenter: request.text("Datacenter"),
      isAgent,
    };
  }
  if (type === consulType.deregister) return { kind: "deregister", node: request.text("Node") };
  if (type === consulType.ca) return { kind: consulCaOperations.get(request.text("Op")) ?? "write" };
  if (type === consulType.intention && request.text("Op") === "delete-all") return { kind: "intentionsConverted" };
  if (type === consulType.tokens && all("Tokens", (token) => !token.flag("Local"))) return { kind: "global" };
  const isBuiltIn = (policy: Fields): boolean => isBuiltInId(policy.text("ID")) && builtInPolicyNames.has(policy.text("Name"));
  if (type === consulType.policies && all("Policies", isBuiltIn)) return { kind: "automatic" };
  return { kind: consulGlobalTypes.has(type) ? "global" : "write" };
}
