/**
 * A plugin with settings of its own. It writes a key when the agent starts and stops, and when its
 * HTTP route is called.
 */
import { httpRoutes } from "proconsul/http";
import { AgentError, type Plugin, text, utf8 } from "proconsul/plugin";

interface Settings {
  readonly key: string;
}

/** The section `"heartbeat": { "key": "…" }` of the agent's configuration. */
function parseSettings(section: unknown): Settings {
  const { key } = (section ?? { key: "heartbeat" }) as Partial<Settings>;
  if (typeof key === "string" && key !== "") return { key };
  throw new AgentError("config-invalid", { message: "heartbeat.key must be the name of a key" });
}

export const heartbeat: Plugin<Settings> = {
  name: "heartbeat",
  config: { key: "heartbeat", schema: { parse: parseSettings } },
  setup({ agent, config, extend, hooks, logger }) {
    const write = async (value: string): Promise<void> => {
      const op = { op: "set", key: config.key, value: utf8(value), flags: 0 } as const;
      await agent.store.write({ kind: "kv", op, now: agent.store.now() });
    };
    hooks.onNotify("leaderChanged", ({ leader }) => logger.log("info", "the leader changed", { leader }));
    extend(httpRoutes, {
      path: "/v1/heartbeat",
      methods: ["PUT"],
      async handle(request) {
        const value = text(await request.body(100));
        if (value === "") throw new AgentError("bad-request", { message: "Say something" }); // HTTP 400
        await write(value);
        return new Response(null, { status: 204 });
      },
    });
    return {
      start: () => write("started"),
      async stop() {
        await write("stopped"); // the agent still takes writes
        logger.log("info", "the last beat is written");
      },
    };
  },
};
