/** A client of /v1/changes that reads server-sent events. */
import assert from "node:assert/strict";

export interface ChangeJson {
  readonly ID: string;
  readonly Index: number;
  readonly Time: string;
  readonly Kind: string;
  readonly State?: true;
  readonly Before: Record<string, unknown> | null;
  readonly After: Record<string, unknown> | null;
}

/**
 * Resolves when the stream is open. Leaving the iteration closes it, and so does `closing`. A
 * comment is thrown.
 */
export async function openChanges(
  url: string,
  headers: Record<string, string> = {},
  closing = new AbortController(),
): Promise<AsyncGenerator<ChangeJson>> {
  const response = await fetch(url, { headers: { Accept: "text/event-stream", ...headers }, signal: closing.signal });
  assert.equal(response.headers.get("content-type"), "text/event-stream");
  const reader = (response.body as ReadableStream).pipeThrough(new TextDecoderStream()).getReader();
  return (async function* () {
    try {
      for (let rest = "", read = await reader.read(); !read.done; read = await reader.read()) {
        const events = (rest + read.value).split("\n\n");
        rest = events.pop() as string;
        for (const event of events) {
          if (event.startsWith(": ")) throw new Error(event.slice(2));
          const [, id, data] = /^id: (\S+)(?:\ndata: (.*))?$/.exec(event) ?? assert.fail(event);
          if (data === undefined) continue;
          const change = JSON.parse(data) as ChangeJson;
          assert.equal(change.ID, id);
          yield change;
        }
      }
    } finally {
      closing.abort();
    }
  })();
}

/** The first `count` items. Ends the iteration. */
export async function take<Item>(items: AsyncIterable<Item>, count: number): Promise<Item[]> {
  const taken: Item[] = [];
  for await (const item of items) if (taken.push(item) === count) break;
  return taken;
}
