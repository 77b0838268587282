// An event listener: each agent records the version of the last "deploy" event that it has
// received. The token needs key:write for the prefix "deployments/".
//
//   consul agent -dev -plugin deployments.ts
//   consul event -name deploy 1.4.2
//   consul kv get -recurse deployments/
import { definePlugin } from "proconsul/plugin";

export default definePlugin({
  name: "deployments",
  setup({ consul, logger, node, on }) {
    on("userEvent", async ({ name, payload }) => {
      if (name !== "deploy") return;

      const version = new TextDecoder().decode(payload);
      await consul.kv.put(`deployments/${node.name}`, version);
      logger.info("Recorded a deployment", { version });
    });
  },
});
