// Starts, replaces and calls the services, as a process manager and customers would.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { createClient } from "proconsul/client";

export const services = ["storefront", "orders", "payments"];
const isWindows = process.platform === "win32";
const thisRuntime = [process.execPath, ...("Deno" in globalThis ? ["run", "--allow-all"] : [])];

/** `onEvent` gets each line that a service logs. */
export function createShop({ address, runtime = thisRuntime, onEvent = () => {} }) {
  const consul = createClient({ address });
  const running = new Set();
  const killAll = () => Promise.all([...running].map((instance) => instance.stop("SIGKILL")));
  process.once("exit", killAll);

  /** Resolves when the catalog lists the new instance. */
  async function start(name, version) {
    const file = fileURLToPath(new URL(`${name}.mjs`, import.meta.url));
    const env = { ...process.env, CONSUL_HTTP_ADDR: address, VERSION: version };
    const child = spawn(runtime[0], [...runtime.slice(1), file], {
      env,
      stdio: ["ignore", "pipe", "inherit", ...(isWindows ? ["ipc"] : [])],
    });
    const ended = once(child, "close");
    const instance = {
      name,
      stop(signal) {
        // On Windows, every signal kills at once. So this asks by a message, as PM2 does.
        if (isWindows && signal === "SIGTERM") child.send("shutdown");
        else child.kill(signal);
        return ended.finally(() => running.delete(instance));
      },
    };
    running.add(instance);
    const id = await new Promise((resolve, reject) => {
      createInterface({ input: child.stdout }).on("line", (line) => {
        const entry = JSON.parse(line);
        if (entry.event === "registered") resolve(entry.id);
        else onEvent(entry);
      });
      ended.then(() => reject(new Error(`${name} ended before it was registered`)));
    });
    for await (const instances of consul.service(name).watch()) if (instances.some((each) => each.id === id)) break;
  }

  const stopOldest = (name, signal = "SIGTERM") => [...running].find((each) => each.name === name).stop(signal);

  return {
    consul,
    start,
    stopOldest,
    /** One step of a rolling deploy. */
    replaceOldest: (name, version) => start(name, version).then(() => stopOldest(name)),
    close: () => killAll().then(consul.close),
  };
}

/** Sends GETs and POSTs in turn. Returns the function that stops them. */
export function sendTraffic(consul, { customers, onResult }) {
  let sent = 0;
  let isRunning = true;
  const loops = Array.from({ length: customers }, async () => {
    while (isRunning) {
      const id = sent++;
      const method = id % 2 ? "GET" : "POST";
      const result = await consul
        .fetch(`http://storefront/orders/${id}`, { method })
        .then((response) => response.json())
        .catch((error) => ({ error: error.message }));
      await onResult({ method, ...result });
    }
  });
  return async () => {
    isRunning = false;
    await Promise.all(loops);
  };
}
