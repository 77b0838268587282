/** The plugin whose routes the family `interfaces` measures. */
import type { Plugin } from "../../../../adapters/plugin-host/mod.ts";
import { key, value } from "./stored.ts";

const plugin: Plugin = {
  name: "bench",
  setup({ consul, addRoute }) {
    addRoute({ path: "/v1/bench/constant", handler: () => Response.json(value) });
    addRoute({
      path: "/v1/bench/key",
      async handler() {
        const entry = await consul.kv.get(key);
        return new Response(entry?.text);
      },
    });
  },
};

// biome-ignore lint/style/noDefaultExport: the agent loads the default export of a plugin
export default plugin;
