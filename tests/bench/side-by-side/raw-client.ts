/** A client with one persistent connection. node:http would be slower than the servers. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";

export async function openConnection(port: number): Promise<Socket> {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true }).setEncoding("latin1");
  await once(socket, "connect");
  return socket;
}

/** Resolves with head and body of the answer, which must have a Content-Length. */
export function exchange(socket: Socket, method: string, target: string, body = ""): Promise<string> {
  return new Promise((resolve, reject) => {
    let response = "";
    const take = (piece: string): void => {
      response += piece;
      const length = Number(/Content-Length: (\d+)\r/.exec(response)?.[1]);
      if (response.length !== response.indexOf("\r\n\r\n") + 4 + length) return;
      socket.off("data", take).off("error", reject);
      resolve(response);
    };
    socket.on("data", take).on("error", reject);
    socket.write(`${method} ${target} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  });
}
