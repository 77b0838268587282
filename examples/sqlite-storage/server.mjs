import { createAgent, override, tokens } from "proconsul";
import { keyValueStorage } from "proconsul/storage";
import { openSqlite } from "./sqlite.mjs";

const agent = await createAgent({
  dataDir: "data",
  overrides: [override(tokens.storage, () => keyValueStorage(openSqlite))],
});

const starts = await agent.consul.kv.update("starts", (entry) => Number(entry?.text ?? 0) + 1);
console.log(`Start ${starts} at ${agent.url}`);

process.once("SIGINT", () => agent.stop());
