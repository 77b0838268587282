// An HTTP route: GET /v1/count/SERVICE returns the number of healthy instances of a service.
//
//   consul agent -dev -plugin counting.ts
//   curl localhost:8500/v1/count/consul
import { definePlugin } from "proconsul/plugin";

export default definePlugin({
  name: "counting",
  setup({ addRoute }) {
    addRoute({
      path: "/v1/count/",
      methods: ["GET"],
      // The route reads with the token of its caller, so it needs no permission of its own.
      permission: "none",
      async handler(_request, { caller, subpath: service }) {
        if (service === "") return new Response("Use /v1/count/SERVICE", { status: 400 });

        const instances = await caller.service(service).healthy();
        return Response.json({ service, healthy: instances.length });
      },
    });
  },
});
