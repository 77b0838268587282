/** A plugin that adds a route to the HTTP API and reads the catalog. */
import { httpRoutes } from "proconsul/http";
import type { Plugin } from "proconsul/plugin";

/** GET /v1/count/NAME counts the healthy instances of a service. */
export const counting: Plugin = {
  name: "counting",
  setup({ agent, extend }) {
    extend(httpRoutes, {
      path: "/v1/count/",
      methods: ["GET"],
      async handle({ rest: service }) {
        const query = { kind: "checkedInstances", service, passingOnly: true } as const;
        const { result } = await agent.store.read(query, { consistency: "default" });
        return Response.json({ service, healthy: result.length });
      },
    });
  },
};
