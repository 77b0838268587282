/**
 * Fuzzes a parser, and asserts a bound on its work for the size of its input. Node only.
 *
 * Work is the number of executed blocks: calls, branches and rounds of loops, as V8's precise
 * coverage counts them. Unlike time, that does not depend on the machine's load. A block takes a
 * few nanoseconds.
 *
 * A call of a built-in such as `indexOf`, `sort` or `RegExp.exec` counts nothing, however long it
 * takes. So also measure the CPU time of a new parser once, at growing sizes.
 */
import { Session } from "node:inspector/promises";
import { AgentError } from "../../core/types/errors.ts";
import { assert } from "./harness.ts";
import { fc } from "./property.ts";

const session = new Session();
session.connect();
await session.post("Profiler.enable");
// V8 counts blocks only in functions that are first called, and so compiled, after this.
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });

/** Returns the blocks that run until `act` has settled, in our code and in libraries. */
export async function countWork(act: () => unknown): Promise<number> {
  // Reading the counters resets them.
  await session.post("Profiler.takePreciseCoverage");
  await act();
  const { result } = await session.post("Profiler.takePreciseCoverage");

  let blocks = 0;
  for (const { url, functions } of result) {
    if (!url.startsWith("file:")) continue;
    for (const { ranges } of functions) for (const { count } of ranges) blocks += count;
  }
  return blocks;
}

export interface BoundedWork<Input> {
  readonly inputs: fc.Arbitrary<Input>;
  /** Inputs that are always tried. */
  readonly examples?: readonly Input[];
  /** May refuse the input with an `AgentError`. Other errors, such as a stack overflow, fail. */
  readonly run: (input: Input) => unknown;
  /** The most blocks for an input of this length. */
  readonly workMax: (length: number) => number;
  /** Defaults to 60. */
  readonly numRuns?: number;
}

/** Rejects with the first input that takes too much work, or that makes `run` crash. */
export async function assertBoundedWork<Input extends string | Uint8Array>(options: BoundedWork<Input>): Promise<void> {
  const { inputs, examples = [], run, workMax, numRuns = 60 } = options;
  const runOrRefuse = async (input: Input): Promise<void> => {
    try {
      await run(input);
    } catch (error) {
      if (!(error instanceof AgentError)) throw error;
    }
  };
  const isBounded = fc.asyncProperty(inputs, async (input) => {
    const work = await countWork(() => runOrRefuse(input));
    const limit = workMax(input.length);
    assert.ok(work <= limit, `${work} blocks for a length of ${input.length}, but the bound is ${limit}`);
  });
  await fc.assert(isBounded, {
    numRuns: examples.length + numRuns,
    examples: examples.map((input): [Input] => [input]),
    // Shrinking would repeat the slowest input hundreds of times.
    endOnFailure: true,
    asyncReporter: async ({ failed, counterexample, errorInstance, seed }) => {
      if (!failed) return;
      throw new Error(`Failed with seed ${seed} for ${abbreviate(counterexample?.[0] ?? "")}`, { cause: errorInstance });
    },
  });
}

/** Shows repetitions as `«1000×ab»`, and bytes as Latin-1. */
function abbreviate(input: string | Uint8Array): string {
  const text = typeof input === "string" ? input : Buffer.from(input).toString("latin1");
  const short = text.replace(/(.{1,60}?)\1{7,}/gs, (all, part: string) => `«${all.length / part.length}×${part}»`);
  return JSON.stringify(short.slice(0, 2000));
}

/** The parts of a language. For a binary format, write bytes as Latin-1 and convert the result. */
export interface Grammar {
  /** Texts that stand alone. Include some malformed ones. */
  readonly atoms: readonly string[];
  /** Pairs that enclose a text, such as `["(", ")"]` or `["not ", ""]`. */
  readonly wrappers: readonly (readonly [string, string])[];
  /** Texts that stand between two others, such as "," or "". */
  readonly separators: readonly string[];
  readonly lengthMax: number;
}

/**
 * Generates texts in which parts are joined, enclosed, repeated up to a million times, and nested
 * as deeply. Random characters would never find the inputs that multiply a parser's work.
 */
export function textsOf({ atoms, wrappers, separators, lengthMax }: Grammar): fc.Arbitrary<string> {
  const separator = fc.constantFrom(...separators);
  const wrapper = fc.constantFrom(...wrappers);
  // Each order of magnitude is equally likely, so some counts stay just below a parser's limits.
  const count = fc.noBias(fc.integer({ min: 3, max: 60 })).map((tenths) => Math.round(10 ** (tenths / 10)));
  const fitting = (wanted: number, room: number, each: number) => Math.max(1, Math.min(wanted, Math.floor(room / (each || 1))));

  const textOfDepth = (depth: number): fc.Arbitrary<string> => {
    const atom = fc.constantFrom(...atoms);
    if (depth === 0) return atom;
    const inner = textOfDepth(depth - 1);
    const joined = fc.tuple(inner, separator, inner).map((parts) => parts.join(""));
    const enclosed = fc.tuple(wrapper, inner).map(([[open, close], text]) => open + text + close);
    const repeated = fc.tuple(inner, separator, count).map(([text, between, wanted]) => {
      // Leaves room for what encloses the repetition.
      const times = fitting(wanted, 0.9 * lengthMax, text.length + between.length);
      return (text + between).repeat(times - 1) + text;
    });
    const nested = fc.tuple(wrapper, inner, count).map(([[open, close], text, wanted]) => {
      const times = fitting(wanted, 0.9 * lengthMax - text.length, open.length + close.length);
      return open.repeat(times) + text + close.repeat(times);
    });
    return fc.oneof(inner, joined, enclosed, repeated, nested);
  };
  return fc.noBias(textOfDepth(4)).map((text) => text.slice(0, lengthMax));
}
