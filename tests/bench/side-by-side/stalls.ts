/** Probes a server for stalls from another thread, so that pauses of the load do not count. */
import { once } from "node:events";
import { Worker } from "node:worker_threads";

/** Milliseconds. A stall can be this much longer than the longest wait. */
const interval = 10;

const probe = `
  const { parentPort, workerData } = require("node:worker_threads");
  const socket = require("node:net").connect({ host: "127.0.0.1", port: workerData, noDelay: true });
  let sent = 0;
  let longest = 0;
  let isLast = false;
  function send() {
    sent = performance.now();
    socket.write("HEAD /v1/agent/nothing-here HTTP/1.1\\r\\nHost: 127.0.0.1\\r\\n\\r\\n");
  }
  socket.on("connect", send).on("data", () => {
    longest = Math.max(longest, performance.now() - sent);
    if (isLast) parentPort.postMessage(longest);
    else setTimeout(send, ${interval});
  });
  parentPort.once("message", () => (isLast = true));`;

/** Returns the longest wait of a trivial request during `work`, in milliseconds. */
export async function longestStall(port: number, work: () => Promise<unknown>): Promise<number> {
  const worker = new Worker(probe, { eval: true, workerData: port });
  await once(worker, "online");
  await work();
  worker.postMessage("stop");
  const [longest] = await once(worker, "message");
  await worker.terminate();
  return longest;
}
