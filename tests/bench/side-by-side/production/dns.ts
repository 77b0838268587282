/** Asks single DNS queries over UDP, and never repeats one. */
import { createSocket } from "node:dgram";
import type { RunningAgent } from "../../../support/program.ts";

const types = { A: 1, SRV: 33 };
/** Milliseconds. */
const waitMax = 5000;

export class Resolver {
  readonly #socket = createSocket("udp4").unref();
  readonly #waiting = new Map<number, (isResolved: boolean) => void>();
  #id = 0;

  constructor() {
    this.#socket.on("message", (packet) => this.#waiting.get(packet.readUInt16BE(0))?.(packet.readUInt16BE(6) > 0));
  }

  /** Resolves with whether an answer with at least one record arrived in time. */
  query(agent: RunningAgent, name: string, type: keyof typeof types): Promise<boolean> {
    this.#id = (this.#id + 1) & 0xffff;
    const id = this.#id;
    // The header asks for recursion, and announces one question.
    const header = [id >> 8, id & 255, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    const labels = name.split(".").flatMap((label) => [label.length, ...Buffer.from(label)]);
    return new Promise((resolve) => {
      const settle = (isResolved: boolean): void => {
        clearTimeout(timer);
        this.#waiting.delete(id);
        resolve(isResolved);
      };
      const timer = setTimeout(settle, waitMax, false);
      this.#waiting.set(id, settle);
      this.#socket.send(Buffer.from([...header, ...labels, 0, 0, types[type], 0, 1]), agent.ports.dns, agent.address);
    });
  }
}
