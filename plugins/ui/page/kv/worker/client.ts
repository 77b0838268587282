import { assetUrl } from "../../base/base.ts";
import type { Tasks } from "./worker.ts";

export type Output<Task extends keyof Tasks> = Awaited<ReturnType<Tasks[Task]>>;

let worker: Worker | undefined;
const waiting: ((answer: { output?: unknown; error?: Error }) => void)[] = [];

function start(): Worker {
  const url = assetUrl("kv/worker/worker.js");
  const started = new Worker(url, { type: "module" });
  started.onmessage = ({ data }) => waiting.shift()?.(data);
  started.onerror = () => {
    worker = undefined;
    for (const settle of waiting.splice(0)) settle({ error: new Error(`${url} could not be started. Load the page again.`) });
  };
  return started;
}

export function askWorker<Task extends keyof Tasks>(task: Task, input: Parameters<Tasks[Task]>[0]): Promise<Output<Task>> {
  return new Promise((resolve, reject) => {
    worker ??= start();
    worker.postMessage({ task, input });
    waiting.push(({ output, error }) => (error ? reject(error) : resolve(output as Output<Task>)));
  });
}
