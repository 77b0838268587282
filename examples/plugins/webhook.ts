// A leader task: posts to a webhook when a service has no healthy instance left, and when it is
// back. Load it on all servers. The token needs service:read, node:read, and key:write for the
// prefix "webhook/".
//
//   plugins {
//     "./webhook.ts" {
//       token = "…"
//       config { service = "web", url = "https://chat.example.com/hooks/ops" }
//     }
//   }
import { definePlugin } from "proconsul/plugin";

export default definePlugin({
  name: "webhook",
  config: {
    parse({ service, url }) {
      if (typeof service !== "string" || service === "") throw new Error("service must be the name of a service");
      if (typeof url !== "string" || !URL.canParse(url)) throw new Error("url must be a URL");
      return { service, url };
    },
  },
  setup({ config: { service, url }, consul, addLeaderTask }) {
    // The last report is kept in the KV store, so that a new leader does not repeat it.
    const key = `webhook/${service}`;

    addLeaderTask(async ({ signal }) => {
      for await (const instances of consul.service(service).watch({ signal })) {
        const status = instances.length > 0 ? "up" : "down";
        const reported = await consul.kv.get(key, { signal });
        if (status === (reported?.text ?? "up")) continue;

        const response = await fetch(url, {
          method: "POST",
          headers: { "Content-Type": "application/json" },
          body: JSON.stringify({ service, status }),
          signal: AbortSignal.any([signal, AbortSignal.timeout(10_000)]),
        });
        await response.body?.cancel();
        // The agent restarts a task that throws, which sends the report again.
        if (!response.ok) throw new Error(`the webhook responded with ${response.status}`);
        await consul.kv.put(key, status, { signal });
      }
    });
  },
});
