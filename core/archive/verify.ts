/** Reads the state inside an archive and verifies it, for a restore and for the command line. */
import { restoreBytesMax } from "../catalog/snapshot/restore.ts";
import { snapshotFormat, SnapshotReader } from "../catalog/snapshot/snapshot.ts";
import { Tables } from "../catalog/tables/tables.ts";
import { Watches } from "../catalog/tables/watch.ts";
import type { ByteSource } from "../codec/value-stream.ts";
import type { Crypto } from "../ports/mod.ts";
import { type Bytes, concat, text } from "../types/bytes.ts";
import { rejected } from "../types/errors.ts";
import { type ConsulStateSurvey, looksLikeConsulState, surveyConsulState } from "./consul-state.ts";
import { type ArchiveMeta, readArchive } from "./format.ts";
import { Pipe } from "./pipe.ts";

/** The name of the format is within this many bytes from the start of a catalog snapshot. */
const formatWithinBytes = 64;

/** The format of the state in an archive. */
export type StateKind = { readonly kind: "ours" } | { readonly kind: "consul"; readonly survey: ConsulStateSurvey };

/**
 * Applies the checks of a restore, without a server. Of Consul's archives only the checksums are
 * verified: such a file is a good backup of Consul, even if Proconsul does not keep all of it.
 */
export async function checkArchive(crypto: Crypto, archive: AsyncIterable<Bytes>): Promise<ArchiveMeta> {
  const { meta } = await verify(crypto, archive, async (kind, source) => {
    const reader = kind === "ours" ? new SnapshotReader(new Tables(new Watches()), "check-only") : undefined;
    for await (const piece of allOf(source)) reader?.push(piece);
    reader?.finish();
  });
  return meta;
}

/** Leaves the rows of our own format to the catalog, which checks them as they arrive. */
export async function kindOfState(kind: StateKind["kind"], source: ByteSource): Promise<StateKind> {
  if (kind === "consul") return { kind, survey: await surveyConsulState(source) };
  while ((await source.read()) !== undefined);
  return { kind };
}

/** Reads an archive to its end, and gives the state inside it to `examine`, with its format. */
export async function verify<State>(
  crypto: Crypto,
  archive: AsyncIterable<Bytes>,
  examine: (kind: StateKind["kind"], source: ByteSource) => Promise<State>,
): Promise<{ readonly meta: ArchiveMeta; readonly state: State }> {
  const { meta, result } = await readState(crypto, archive, async (source) => {
    // An error of the whole archive takes precedence over an error in its state. So the rest of the
    // archive is read before the latter is thrown.
    try {
      const start = await startOf(source);
      return { kind: "read", state: await examine(formatOf(start), followed(start, source)) } as const;
    } catch (error) {
      while ((await source.read()) !== undefined);
      return { kind: "fault", error } as const;
    }
  });
  if (result.kind === "fault") throw result.error;
  return { meta, state: result.state };
}

async function startOf(source: ByteSource): Promise<Bytes> {
  const parts: Bytes[] = [];
  let length = 0;
  for (let piece = await source.read(); piece !== undefined; piece = await source.read()) {
    parts.push(piece);
    length += piece.length;
    if (length >= formatWithinBytes) break;
  }
  return concat(parts);
}

function formatOf(start: Bytes): StateKind["kind"] {
  if (looksLikeConsulState(start)) return "consul";
  if (text(start.subarray(0, formatWithinBytes)).includes(snapshotFormat)) return "ours";
  throw rejected(
    "Cannot restore the snapshot: its state is neither Proconsul's nor Consul's. Use a file of `consul snapshot save`",
  );
}

/** Returns `start`, then everything that `source` returns. */
function followed(start: Bytes, source: ByteSource): ByteSource {
  let first: Bytes | undefined = start;
  return {
    read() {
      const next = first;
      first = undefined;
      return next === undefined ? source.read() : Promise.resolve(next);
    },
  };
}

/**
 * Reads an archive while `consume` reads the state inside it. Rejects with the first error of the
 * two.
 */
export async function readState<Result>(
  crypto: Crypto,
  archive: AsyncIterable<Bytes>,
  consume: (state: ByteSource) => Promise<Result>,
): Promise<{ readonly meta: ArchiveMeta; readonly result: Result }> {
  const pipe = new Pipe();
  const consumed = consume(pipe);
  consumed.catch((error: unknown) => pipe.abandon(error));
  try {
    const meta = await readArchive(crypto, archive, { stateBytesMax: restoreBytesMax, onState: (piece) => pipe.write(piece) });
    pipe.end();
    return { meta, result: await consumed };
  } catch (error) {
    pipe.fail(error);
    await consumed.catch(() => undefined); // `error` came first, so a later one is ignored
    throw error;
  }
}

export async function* allOf(source: ByteSource): AsyncGenerator<Bytes> {
  for (let piece = await source.read(); piece !== undefined; piece = await source.read()) yield piece;
}
