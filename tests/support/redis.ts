/** A real Redis. */
import { spawn } from "node:child_process";
import { freePorts } from "./free-ports.ts";
import { missingProgram } from "./system.ts";

export const needsRedis = { skip: missingProgram("redis-server", "redis-server") };

/** With an empty password, Redis demands none. */
export async function startRedis(password: string, givenPort?: number) {
  const port = givenPort ?? ((await freePorts(1))[0] as number);
  const child = spawn("redis-server", ["--bind", "127.0.0.1", "--port", `${port}`, "--save", "", "--requirepass", password]);
  await new Promise((resolve, reject) => {
    child.stdout.on("data", (text) => `${text}`.includes("Ready to accept") && resolve(true));
    child.on("exit", (code) => reject(new Error(`redis-server exited with ${code}`)));
  });
  return { port, child, [Symbol.dispose]: () => void child.kill("SIGKILL") };
}
