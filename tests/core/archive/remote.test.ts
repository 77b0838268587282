/** A caller can cancel while a server hangs that should create or restore a snapshot. */
import { RemoteSnapshotApi } from "../../../core/archive/remote.ts";
import type { ByteStream } from "../../../core/ports/streams.ts";
import { CancelSource } from "../../../core/time/cancel-source.ts";
import { assert, describe, it } from "../../support/harness.ts";

/** A connection on which nothing ever arrives. */
function silentStream(): { readonly stream: ByteStream; readonly aborted: () => boolean } {
  const address = { host: "127.0.0.1", port: 1 };
  let aborted = false;
  let fail: (reason: Error) => void = () => {};
  const stream: ByteStream = {
    local: address,
    remote: address,
    read: () =>
      new Promise((_, reject) => {
        fail = reject;
      }),
    write: () => true,
    drained: () => Promise.resolve(),
    closeWrite: () => Promise.resolve(),
    abort: (reason) => {
      aborted = true;
      fail(reason);
    },
  };
  return { stream, aborted: () => aborted };
}

describe("RemoteSnapshotApi cancellation", () => {
  for (const [what, act] of [
    ["saving", (snapshots: RemoteSnapshotApi, cancel: CancelSource) => snapshots.save({ stale: false, cancel })],
    ["restoring", (snapshots: RemoteSnapshotApi, cancel: CancelSource) => snapshots.restore(new Uint8Array(3), { cancel })],
  ] as const)
    it(`RemoteSnapshotApi stops ${what} a snapshot and closes the connection when the caller cancels`, async () => {
      const { stream, aborted } = silentStream();
      const snapshots = new RemoteSnapshotApi({ connect: async () => stream, datacenter: "dc1" });
      const client = new CancelSource();
      const pending = act(snapshots, client);
      await new Promise((resolve) => setImmediate(resolve));
      assert.equal(aborted(), false);
      client.abort("gone");
      await assert.rejects(pending, /The client disconnected/);
      assert.equal(aborted(), true);
    });
});
