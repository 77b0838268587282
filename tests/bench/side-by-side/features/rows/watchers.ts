/** Blocking queries. In one operation all watchers wait, a record changes, and all must see it. */
import { setTimeout as pause } from "node:timers/promises";
import type { Api } from "../api.ts";
import { assertContains } from "../checks.ts";
import type { Harness } from "../harness.ts";
import { cycle, range } from "../lists.ts";
import { newStamp, type StampedWrite, stampCheck, stampKey, stampService } from "../writes.ts";
import type { Scene } from "./loading.ts";

/** A blocking query may return before the change. */
const attemptsMax = 3;
/** Milliseconds for the queries to arrive before the write. */
const arrival = { base: 30, perWatcher: 0.5 };

export async function watcherRows(harness: Harness, { server, client, https, tokens, data }: Scene): Promise<void> {
  const { amounts, keys, narrow } = data;
  const row = (name: string, watchers: readonly Api[], path: string, write: StampedWrite) =>
    harness.row(`watchers: ${name}`, () => watchChange(watchers, path, write));
  const many = (api: Api, share = 1): Api[] => range(Math.ceil(share * amounts.watchers)).map(() => api);
  const withTokens = (watchers: readonly Api[]) => watchers.map((api, at) => api.with({ token: cycle(tokens, at).SecretID }));

  const keyPath = `kv/${keys[0]!.Key}`;
  const changeKey = stampKey(server, keys[0]!);
  await row("a key", many(server), keyPath, changeKey);
  await row("a key via client, different tokens", withTokens(many(client)), keyPath, changeKey);
  await row("a key, HTTPS, new connections", many(https, 0.2), keyPath, changeKey);

  await row("a service via client", many(client), `health/service/${narrow.name}`, stampCheck(server, narrow.first));
  await row(
    "all services, different tokens",
    withTokens(many(server, 0.1)),
    "catalog/services",
    stampService(server, narrow.first),
  );
}

async function watchChange(watchers: readonly Api[], path: string, write: StampedWrite): Promise<void> {
  const stamp = newStamp();
  const { index } = await watchers[0]!.get(`${path}?index=1`);
  const waitForStamp = async (watcher: Api): Promise<void> => {
    let reply = { index, text: "" };
    for (let attempt = 0; attempt < attemptsMax && !reply.text.includes(stamp); attempt++)
      reply = await watcher.get(`${path}?index=${reply.index}&wait=15s`);
    assertContains(reply.text, stamp);
  };
  const writeLater = async (): Promise<void> => {
    await pause(arrival.base + arrival.perWatcher * watchers.length);
    await write(stamp);
  };
  await Promise.all([...watchers.map(waitForStamp), writeLater()]);
}
