/**
 * Errors planted in the bootstrap of a cluster (bootstrap-swarm.ts). mutants.ts explains their
 * purpose.
 */
import type { huntBootstrap } from "./bootstrap-swarm.ts";
import { load, type Mutation } from "./mutants.ts";

const member = "core/agent/bootstrap/member.ts";
const proposal = "core/agent/bootstrap/proposal.ts";

const one = (name: string, file: string, source: string, replacement: string, rare?: number): Mutation => ({
  name,
  file,
  edits: [[source, replacement]],
  ...(rare === undefined ? undefined : { rare }),
});

export const bootstrapMutations: readonly Mutation[] = [
  one(
    "a promise is not durable",
    "core/agent/bootstrap/record.ts",
    "save: (record) => files.put(recordFileName, encodeRecord(record)),",
    "save: async () => {},",
  ),
  one(
    "answer before the promise is durable",
    "core/agent/bootstrap/bootstrap.ts",
    "if (record !== before) await this.#save(record);",
    "if (record !== before) void this.#save(record);",
  ),
  one("a promise is given twice", member, "const free = record.enrollment === undefined && ", "const free = "),
  one(
    "bootstrap without the promise of all",
    proposal,
    'if (round.silent.length > 0) return { kind: "open", silent: round.silent };',
    "",
    1900,
  ),
  one(
    "bootstrap without asking for agreement",
    proposal,
    'if (typeof outcome !== "string") return outcome;',
    'if (typeof outcome !== "string") return outcome; if (ballot.round === 0) return { kind: "settled", outcome };',
    1200,
  ),
  one(
    "a silent initiator is given up without asking the others",
    proposal,
    "if (promises.length < majority(round.responses.length)) return tooFew(round);",
    'if (promises.length < majority(round.responses.length)) return { kind: "settled", outcome: "void" };',
  ),
  one(
    "an answer counts only while the question is fresh",
    "core/agent/bootstrap/bootstrap.ts",
    "const responseTimeout: Millis = 30_000;",
    "const responseTimeout: Millis = 2000;",
  ),
  one(
    "a proposal restarts with each round",
    "core/agent/bootstrap/bootstrap.ts",
    'if (conclusion.kind !== "open") this.#proposal = undefined;',
    "this.#proposal = undefined;",
  ),
  one("what was accepted is not completed", proposal, 'newest?.outcome ?? "void"', '"void"', 550),
  one("a server that a group takes in enrolls", member, "record.claimed.length === 0 && !view.hasData", "!view.hasData", 1200),
  one(
    "two groups take in the same server",
    member,
    "if (claimed.length > 0 && !servers.some((id) => claimed.includes(id)))",
    "if (claimed.length > 255)",
  ),
];

/** Bundles the swarm with the error in it. Returns the function that searches its seeds. */
export async function loadBootstrapMutant(mutation: Mutation, directory: string): Promise<typeof huntBootstrap> {
  const module = (await load(mutation, "tests/simulations/bootstrap-swarm.ts", directory)) as {
    readonly huntBootstrap: typeof huntBootstrap;
  };
  return module.huntBootstrap;
}
