/** Gives all clients of a rendering the same response object, which the server encodes once. */
import type { Compression } from "../../core/ports/compression.ts";
import type { Bytes } from "../../core/types/bytes.ts";
import type { HttpReply } from "./extension.ts";
import { acceptsGzip, gzipRendered } from "./gzip.ts";
import { currentHeaders, type FoundBody, isSameMeta, type Responses } from "./shared.ts";

/** `extra` has the configured headers. The result is a promise while a long body is compressed. */
export function sharedResponse(
  found: FoundBody,
  extra: readonly string[],
  acceptEncoding: string | undefined,
  compression: Compression | undefined,
): HttpReply | Promise<HttpReply> {
  const responses = responsesOf(found, extra);
  if (!acceptsGzip(acceptEncoding) || found.rendered.body.length === 0) return responses.plain;
  if (responses.zipped !== undefined) return responses.zipped;
  const compressed = gzipRendered(found.rendered, compression);
  return compressed instanceof Uint8Array ? zipped(responses, compressed) : compressed.then((body) => zipped(responses, body));
}

function responsesOf(found: FoundBody, extra: readonly string[]): Responses {
  const { meta, rendered } = found;
  // The headers of the cache tell each client its own age of the answer.
  const isRepeated = !("isHit" in found);
  const known = rendered.responses;
  if (isRepeated && known?.extra === extra && isSameMeta(known.meta, meta)) return known;
  const own = currentHeaders(found);
  const headers = extra.length === 0 ? own : own.concat(extra);
  const responses = {
    meta,
    extra,
    plain: { status: rendered.status, headers, body: rendered.body, isRepeated },
    zipped: undefined,
  };
  if (isRepeated) rendered.responses = responses;
  return responses;
}

function zipped(responses: Responses, body: Bytes): HttpReply {
  const { plain } = responses;
  responses.zipped ??= { ...plain, headers: [...plain.headers, "Content-Encoding", "gzip"], body };
  return responses.zipped;
}
