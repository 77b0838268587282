/**
 * A health check that sends PING to Redis. Unlike a TCP check, it fails while Redis is loading its
 * data, and if the password is wrong.
 *
 *   check { name = "redis", type = "redis", settings { port = 6379 }, interval = "10s" }
 */
import { Buffer } from "node:buffer";
import { connect } from "node:net";
import { definePlugin } from "proconsul/plugin";

const replyLengthMax = 1024;

export default definePlugin({
  name: "redis-check",
  setup({ addCheckType }) {
    addCheckType({
      name: "redis",
      settings: {
        parse({ host = "127.0.0.1", port = 6379, password, ...others }) {
          for (const key of Object.keys(others)) throw new Error(`unknown key ${key}`);
          if (typeof host !== "string") throw new Error("host must be a string");
          if (typeof port !== "number" || port < 1 || port > 65535) throw new Error("port must be a number from 1 to 65535");
          if (password !== undefined && typeof password !== "string") throw new Error("password must be a string");
          return { host, port, password };
        },
      },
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
