import { Http2Connection } from "../../../../core/codec/http2-client.ts";
import type { ByteStream } from "../../../../core/ports/streams.ts";
import { emptyBytes } from "../../../../core/values/bytes.ts";
import { countCopiedBytes, sourceInPieces } from "../../../support/copies.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fromLatin1 } from "../../../support/hostile-messages.ts";

describe("the HTTP/2 client of checks", () => {
  it("Http2Connection does not copy a frame again for each byte that arrives", async () => {
    const lastDataFrame = fromLatin1(`\0\x40\0\0\x01\0\0\0\x01${"a".repeat(16_384)}`);
    const stream = { ...sourceInPieces(lastDataFrame, 1), write: (_) => true } as ByteStream;
    const copied = await countCopiedBytes(async () => {
      const { body } = await new Http2Connection(stream).request([], emptyBytes);
      assert.equal(body.length, 16_384);
    });
    assert.ok(copied < 10 * lastDataFrame.length, `${copied} bytes were copied`);
  });
});
