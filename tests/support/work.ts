/**
 * Fuzzes a parser, and asserts a bound on its work for the size of its input. Node only.
 *
 * Work is the number of executed blocks: calls, branches and rounds of loops, as V8's precise
 * coverage counts them. Unlike time, that does not depend on the machine's load. A block takes a
 * few nanoseconds.
 *
 * Copies of bytes count, too (copies.ts). A call of another built-in, such as `indexOf`, `sort` or
 * `RegExp.exec`, counts nothing, however long it takes. So also measure the CPU time of a new
 * parser once, at growing sizes.
 */
import { Session } from "node:inspector/promises";
import { AgentError } from "../../core/base/errors/errors.ts";
import { Malformed } from "../../core/formats/codec/msgpack.ts";
import { countCopiedBytes } from "./copies.ts";
import { assert } from "./harness.ts";
import { fc } from "./property.ts";

const session = new Session();
session.connect();
// V8 counts blocks only in functions that are first called, and so compiled, after this. Both calls
// come before the `await`, because other modules are evaluated while this one waits.
await Promise.all([
  session.post("Profiler.enable"),
  session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true }),
]);

/** Copying so many bytes into new memory takes about as long as a block. */
const copiedBytesPerBlock = 16;

/** Returns the blocks that run until `act` has settled, in our code and in libraries. */
export async function countWork(act: () => unknown): Promise<number> {
  // Reading the counters resets them.
  await session.post("Profiler.takePreciseCoverage");
  const copiedBytes = await countCopiedBytes(act);
  const { result } = await session.post("Profiler.takePreciseCoverage");

  let blocks = Math.floor(copiedBytes / copiedBytesPerBlock);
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
  /** May refuse with `AgentError` or `Malformed`. Others, such as a stack overflow, fail. */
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
      if (!(error instanceof AgentError || error instanceof Malformed)) throw error;
    }
  };
  const isBounded = fc.property(inputs, async (input) => {
    const work = await countWork(() => runOrRefuse(input));
    const limit = workMax(input.length);
    assert.ok(work <= limit, `${work} blocks for a length of ${input.length}, but the bound is ${limit}`);
  });
  await fc.assert(isBounded, {
    numRuns: examples.length + numRuns,
    examples: examples.map((input): [Input] => [input]),
    // Shrinking would repeat the slowest input hundreds of times.
    endOnFailure: true,
    // The default report would print megabytes of input.
    noDefaultPlugins: true,
    plugins: [
      () => ({
        onAllRunsComplete({ failed, counterexample, errorInstance, seed }) {
          if (!failed) return;
          throw new Error(`Failed with seed ${seed} for ${abbreviate(counterexample?.[0] ?? "")}`, { cause: errorInstance });
        },
      }),
    ],
  });
}

/** Shows repetitions as `«1000×ab»`, and bytes as Latin-1. */
function abbreviate(input: string | Uint8Array): string {
  const text = typeof input === "string" ? input : Buffer.from(input).toString("latin1");
  const short = text.replace(/(.{1,60}?)\1{7,}/gs, (all, part: string) => `«${all.length / part.length}×${part}»`);
  return JSON.stringify(short.slice(0, 2000));
}

/** The parts of a language. For a binary format, write bytes as Latin-1 and use {@link bytesOf}. */
export interface Grammar {
  /** Texts that stand alone. Include some malformed ones. */
  readonly atoms: readonly string[];
  /** Pairs that enclose a text, such as `["(", ")"]` or `["not ", ""]`. */
  readonly wrappers: readonly (readonly [string, string])[];
  /** Like `wrappers`, where the result depends on the content, such as a length before it. */
  readonly containers?: readonly ((content: string) => string)[];
  /** Texts that stand between two others, such as "," or "". */
  readonly separators: readonly string[];
  readonly lengthMax: number;
}

/**
 * Generates texts in which parts are joined, enclosed, repeated up to a million times, and nested
 * as deeply. Random characters would never find the inputs that multiply a parser's work.
 */
export function textsOf({ atoms, wrappers, containers = [], separators, lengthMax }: Grammar): fc.Arbitrary<string> {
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
    if (containers.length === 0) return fc.oneof(inner, joined, enclosed, repeated, nested);

    const contained = fc.tuple(fc.constantFrom(...containers), inner, fc.constantFrom(1, 1, 1, 2, 7, 30, 300));
    const inContainers = contained.map(([contain, content, times]) => {
      let text = content;
      for (let level = 0; level < times && text.length < lengthMax; level++) text = contain(text);
      return text;
    });
    return fc.oneof(inner, joined, enclosed, repeated, nested, { arbitrary: inContainers, weight: 2 });
  };
  return fc.noBias(textOfDepth(4)).map((text) => text.slice(0, lengthMax));
}

/** Like {@link textsOf}, for a grammar whose texts are bytes in Latin-1. */
export function bytesOf(grammar: Grammar): fc.Arbitrary<Uint8Array> {
  return textsOf(grammar).map((text) => new Uint8Array(Buffer.from(text, "latin1")));
}

/** Generates valid messages with a few bytes replaced, mostly by extreme lengths and types. */
export function mutationsOf(messages: readonly Uint8Array[]): fc.Arbitrary<Uint8Array> {
  const byte = fc.oneof(fc.constantFrom(0, 0x7f, 0x80, 0xc0, 0xdb, 0xdd, 0xdf, 0xff), fc.nat(255));
  const changes = fc.array(fc.tuple(fc.noBias(fc.nat()), byte), { minLength: 1, maxLength: 4 });
  return fc.tuple(fc.noBias(fc.constantFrom(...messages)), changes).map(([message, replaced]) => {
    const mutated = new Uint8Array(message);
    for (const [at, value] of replaced) mutated[at % mutated.length] = value;
    return mutated;
  });
}
