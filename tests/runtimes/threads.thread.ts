/** The program of the threads in threads.test.ts. */
import { joinMainThread } from "../../adapters/node-api/threads.ts";
import type { FullRuntime } from "../../adapters/node-api/runtime.ts";
import type { Address, DatagramSocket } from "../../core/ports/mod.ts";
import { utf8 } from "../../core/types/bytes.ts";
import { echo } from "../contract/thread-program.ts";
import { createRuntime, name } from "../support/this-runtime.ts";

/** Makes a thread answer with `word` at a shared address. */
export interface Order {
  readonly kind: "http" | "tcp" | "udp";
  readonly at: Address;
  readonly word: string;
  readonly connectionsMax: number;
}

async function listen({ httpServer, streams, datagrams }: FullRuntime, { kind, at, word, connectionsMax }: Order) {
  const isShared = true;
  if (kind === "tcp") await streams.listen(at, (stream) => stream.write(utf8(word)), { isShared });
  else if (kind === "udp") {
    const socket: DatagramSocket = await datagrams.bind(at, ({ from }) => socket.send(from, utf8(word)), {
      isShared,
      answers: true,
    });
  } else {
    const limits = { headerBytesMax: 1024, connectionsPerClientMax: () => connectionsMax };
    await httpServer.serve({ at, isShared, limits, fetch: () => new Response(word) });
  }
}

joinMainThread(createRuntime, (runtime, channel) =>
  channel.onMessage((message) => {
    if ((message as Partial<Order>).kind !== undefined)
      return void listen(runtime, message as Order).then(() => channel.send("listening"));
    echo(channel, message);
    if (message === "exit") process.exit(3);
    if (message === "reject") void Promise.reject(new Error("rejected as ordered"));
    // Deno cannot end an endless loop. There, the thread's end must wait for that of the loop.
    const until = name === "deno" ? performance.now() + 200 : Infinity;
    while (message === "spin" && performance.now() < until);
  }),
);
