import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { useReadBuffer } from "../../../adapters/node/read-buffer.ts";
import { pattern } from "../../contract/subject.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { name } from "../../support/this-runtime.ts";

if (name === "node")
  describe("sockets with the shared read buffer", () => {
    it("give each client's bytes in chunks that stay as they are, and none while they are paused", async () => {
      const received: Promise<Buffer>[] = [];
      const receive = async (socket: Socket): Promise<Buffer> => {
        assert.ok(useReadBuffer(socket), "this version of Node has the fields");
        const chunks: Buffer[] = [];
        socket.on("data", (chunk: Buffer) => {
          assert.equal(socket.isPaused(), false);
          assert.ok(chunk.buffer.byteLength <= Math.max(chunk.length, 8192), "a chunk keeps little else in memory");
          chunks.push(chunk);
          socket.pause();
          setImmediate(() => socket.resume());
        });
        await once(socket, "end");
        return Buffer.concat(chunks);
      };
      const server = createServer((socket) => void received.push(receive(socket))).listen(0, "127.0.0.1");
      await once(server, "listening");
      const sent = [5, 5000, 3_000_000].map((length) => Buffer.from(pattern(2 * length).subarray(length)));
      const { port } = server.address() as AddressInfo;
      await Promise.all(sent.map((bytes) => once(connect(port, "127.0.0.1").end(bytes).resume(), "close")));
      server.close();
      const all = (await Promise.all(received)).sort((left, right) => left.length - right.length);
      assert.deepEqual(
        all.map((bytes, at) => bytes.equals(sent[at] as Buffer)),
        [true, true, true],
      );
    });
  });
