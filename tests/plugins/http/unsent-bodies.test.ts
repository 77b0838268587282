import { UnsentBodyMemoryLimiter, type UnsentBodyReader } from "../../../plugins/http/unsent-bodies.ts";
import { assert, describe, it } from "../../support/harness.ts";

const large = () => new Uint8Array(32 * 1024 * 1024);
const goesOn = (body: UnsentBodyReader) => body.next() instanceof Uint8Array;

describe("UnsentBodyMemoryLimiter", () => {
  it("UnsentBodyMemoryLimiter counts a shared response body once against its limit until all readers release it", () => {
    const bodies = new UnsentBodyMemoryLimiter({ monotonic: () => 0 });
    const shared = large();
    const readers = [shared, shared, large(), large(), new Uint8Array(9)].map((body) => bodies.add(body));
    assert.deepEqual(readers.map(goesOn), [true, true, true, false, true]);
    readers[0]?.release();
    readers[0]?.release();
    assert.equal(bodies.add(large()).next(), "dropped");
    readers[1]?.release();
    assert.ok(goesOn(bodies.add(large())));
  });

  it("UnsentBodyMemoryLimiter drops a stalled reader's response body when another needs the memory", () => {
    let now = 0;
    const bodies = new UnsentBodyMemoryLimiter({ monotonic: () => now });
    const [reading, stalled] = [bodies.add(large()), bodies.add(large())];
    now = 5000;
    assert.equal((reading.next() as Uint8Array).buffer.byteLength, 64 * 1024);
    assert.deepEqual([reading, stalled, bodies.add(large())].map(goesOn), [true, false, true]);
  });
});
