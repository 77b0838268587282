// A metric sink: adds up the agent's counters since its start, and serves the totals. Callers need
// agent:read, which is the default for a route's GET requests.
//
//   consul agent -dev -plugin metric-totals.ts
//   curl localhost:8500/v1/metric-totals
import { definePlugin } from "proconsul/plugin";

export default definePlugin({
  name: "metric-totals",
  setup({ addMetricSink, addRoute }) {
    const totals = new Map<string, number>();

    addMetricSink(({ kind, name, value }) => {
      if (kind === "counter") totals.set(name, (totals.get(name) ?? 0) + value);
    });

    addRoute({ path: "/v1/metric-totals", methods: ["GET"], handler: () => Response.json(Object.fromEntries(totals)) });
  },
});
