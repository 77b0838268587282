import { createAgent } from "proconsul";
import { openSqlite } from "./sqlite.mjs";

const agent = await createAgent({ dataDir: "data", storage: openSqlite });

const starts = await agent.consul.kv.update("starts", (entry) => Number(entry?.text ?? 0) + 1);
console.log(`Start ${starts} at ${agent.url}`);

process.once("SIGINT", () => agent.stop());
