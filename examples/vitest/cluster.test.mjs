// Tests an application's code against a cluster of three servers that loses its leader.
import { createCluster } from "proconsul";
import { createClient } from "proconsul/client";
import { expect, onTestFinished, test } from "vitest";

/** The code under test. */
const countVisit = (consul) => consul.kv.update("visits", (entry) => Number(entry?.text ?? 0) + 1);

test("the visit counter keeps counting after the leader is lost", { timeout: 60_000 }, async () => {
  const cluster = await createCluster({ servers: 3 });
  onTestFinished(() => cluster.stop());

  const first = await cluster.leader();
  await countVisit(createClient({ address: first.url }));

  await first.kill();
  const second = await cluster.leader();
  expect(second.name).not.toBe(first.name);

  const consul = createClient({ address: second.url });
  await countVisit(consul);
  expect((await consul.kv.get("visits")).text).toBe("2");
});
