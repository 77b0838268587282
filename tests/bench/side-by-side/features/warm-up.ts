/** Sends common requests, because JavaScript engines optimize code only after it has run often. */
import { resolve } from "./dns-client.ts";
import { cycle, mapConcurrently, range } from "./lists.ts";
import type { Scene } from "./rows/loading.ts";
import { newStamp, stampCheck } from "./writes.ts";

const repetitions = 500;

export async function warmUp({ server, client, data, tokens }: Scene, effort: number): Promise<void> {
  const { keys, narrow, scratch } = data;
  await mapConcurrently(range(Math.ceil(repetitions * effort)), async (at) => {
    for (const agent of [server, client]) {
      await agent.write(`kv/${scratch}/value`, String(at));
      await agent.with({ token: cycle(tokens, at).SecretID }).get(`kv/${cycle(keys, at).Key}`);
      await stampCheck(agent, narrow.first)(newStamp());
      await agent.get(`health/service/${narrow.name}`);
      await resolve(agent, { name: `${narrow.name}.service.consul`, type: "A" });
    }
  });
}
