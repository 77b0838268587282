// A background task: each agent writes the time to the key heartbeat/NODE, and deletes the key when
// it stops. The token needs key:write for the prefix "heartbeat/".
//
//   plugins {
//     "./heartbeat.ts" {
//       token = "…"
//       config { interval = "10s" }
//     }
//   }
import { setTimeout } from "node:timers/promises";
import { definePlugin, parseDuration } from "proconsul/plugin";

export default definePlugin({
  name: "heartbeat",
  config: { parse: ({ interval = "10s" }) => ({ interval: parseDuration(String(interval)) }) },
  setup({ config, consul, node, addTask }) {
    const key = `heartbeat/${node.name}`;

    addTask(async ({ signal }) => {
      while (!signal.aborted) {
        await consul.kv.put(key, new Date().toISOString());
        await setTimeout(config.interval, undefined, { signal });
      }
    });

    return { stop: () => consul.kv.delete(key) };
  },
});
