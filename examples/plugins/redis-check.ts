/**
 * A health check that sends PING to Redis. Unlike a TCP check, it fails while Redis is loading its
 * data, and if the password is wrong.
 *
 *   check { name = "redis", type = "redis", settings { port = 6379 }, interval = "10s" }
 */
import { Buffer } from "node:buffer";
import { connect } from "node:net";
import { definePlugin } from "proconsul/plugin";
import { z } from "zod";

const replyLengthMax = 1024;

export default definePlugin({
  name: "redis-check",
  setup({ addCheckType }) {
    addCheckType({
      name: "redis",
      settings: z.strictObject({
        host: z.string().default("127.0.0.1"),
        port: z.int().min(1).max(65535).default(6379),
        password: z.string().optional(),
      }),
      async run({ host, port, password }, { signal }) {
        const socket = connect({ host, port, signal });
        if (password !== undefined) socket.write(encodeCommand("AUTH", password));
        socket.write(encodeCommand("PING"));

        // Leaving the loop closes the socket. An error, also of the socket, makes the check critical.
        let received = "";
        for await (const chunk of socket) {
          received += chunk;
          if (received.length > replyLengthMax) break;

          const replies = received.split("\r\n").slice(0, -1);
          const reply = replies.find((line) => line !== "+OK");
          if (reply === "+PONG") return { status: "passing", output: "PONG" };
          // Only the error's code, because its text can quote the command with the password.
          if (reply !== undefined) return { status: "critical", output: `Redis replied ${reply.split(" ")[0]}` };
        }
        throw new Error(`${host}:${port} did not reply to PING`);
      },
    });
  },
});

function encodeCommand(...words: string[]): string {
  const encoded = words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`);
  return `*${words.length}\r\n${encoded.join("")}`;
}
