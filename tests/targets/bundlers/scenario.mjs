// The application that is bundled. It reaches the code that the package loads on demand.
import { createAgent } from "proconsul";
import { createClient } from "proconsul/client";
import { createBasicClient } from "proconsul/client/basic";

/** `address` is that of an agent outside the bundle. `config` is for the agent inside it. */
export async function runScenario({ address, config, timeout }) {
  return { client: await useClient(address, timeout), agent: await useAgent(config) };
}

async function useClient(address, timeout) {
  const consul = createBasicClient({ address, timeout });
  await consul.lock("lock", () => consul.kv.put("greeting", "hello"));
  const { text } = await consul.kv.get("greeting");
  await consul.close();

  const caller = createClient({ address, timeout, shutdownDelay: 0 });
  await caller.register({ name: "caller", id: "caller" });
  const response = await caller.fetch("http://store/v1/kv/greeting?raw", { signal: new AbortController().signal });
  const fetched = await response.text();
  await caller.close();

  return { text, fetched, url: response.url };
}

async function useAgent(config) {
  const agent = await createAgent({ config: { ...config, connect: { enabled: true }, ui_config: { enabled: true } } });
  const statusOf = async (path) => {
    const response = await agent.fetch(path, { headers: { "accept-encoding": "gzip" } });
    await response.arrayBuffer();
    return response.status;
  };

  try {
    await agent.consul.lock("lock", () => agent.consul.kv.put("greeting", "hello"));
    return {
      text: (await agent.consul.kv.get("greeting")).text,
      certificate: await statusOf("/v1/agent/connect/ca/leaf/web"),
      snapshot: await statusOf("/v1/snapshot"),
      ui: await statusOf("/ui/"),
      plugins: agent
        .plugins()
        .filter(({ name }) => ["plain", "typed"].includes(name))
        .map(({ name, state }) => `${name} ${state}`),
    };
  } finally {
    await agent.stop();
  }
}
