import { rmSync } from "node:fs";
import koffi from "koffi";
import { waitFor } from "./wait-limit.ts";

const system = koffi.load(null);
const socket = system.func("int socket(int, int, int)");
const bind = system.func("int bind(int, const void *, unsigned int)");
const recv = system.func("long recv(int, void *, size_t, int)");
const close = system.func("int close(int)");

/** The values of these names on Linux. */
const unixFamily = 1;
const datagrams = 2;
const dontWait = 0x40;

/** A socket like systemd's for its services. A path that begins with "@" has no file. */
export class NotifySocket {
  readonly path: string;
  readonly #descriptor: number = socket(unixFamily, datagrams, 0);

  constructor(path: string) {
    this.path = path;
    const address = Buffer.from(`\x01\0${path.replace(/^@/, "\0")}${path.startsWith("@") ? "" : "\0"}`);
    if (bind(this.#descriptor, address, address.length) !== 0) throw new Error(`cannot bind ${path}: ${koffi.errno()}`);
  }

  /** The oldest message that waits here. */
  take(): string | undefined {
    const message = Buffer.alloc(4096);
    const length = Number(recv(this.#descriptor, message, message.length, dontWait));
    return length < 0 ? undefined : message.toString("utf8", 0, length);
  }

  async next(): Promise<string> {
    const message = await waitFor(
      async () => this.take(),
      (found) => found !== undefined,
      () => "without a message",
    );
    return message as string;
  }

  close(): void {
    close(this.#descriptor);
    if (!this.path.startsWith("@")) rmSync(this.path, { force: true });
  }
}
