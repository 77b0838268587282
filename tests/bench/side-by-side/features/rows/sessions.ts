/** Sessions and locks. */
import assert from "node:assert/strict";
import { assertCount, hasCount } from "../checks.ts";
import type { Harness } from "../harness.ts";
import { cycle } from "../lists.ts";
import { createSession } from "../writes.ts";
import type { Scene } from "./loading.ts";

export async function sessionRows(harness: Harness, { server, sessions, data: { scratch } }: Scene): Promise<void> {
  const created = new Map<number, string>();
  const create = async (at: number) => created.set(at, await createSession(server, scratch));
  const destroy = (at: number) => server.write(`session/destroy/${created.get(at)}`);
  await harness.row("sessions: create", create, { after: destroy });
  await harness.row("sessions: destroy", destroy, { before: create });

  await harness.row("sessions: renew", async (at) => {
    assertCount(await server.json<object>("PUT", `session/renew/${cycle(sessions, at)}`), 1);
  });
  await harness.read("sessions: list", server, "session/list", hasCount(sessions.length), async (stamp) => {
    await server.write(`session/destroy/${sessions.pop()}`);
    sessions.push(await createSession(server, stamp));
  });

  const lock = `kv/${scratch}/lock-${harness.phase}`;
  let [holder, contender] = sessions;
  await server.write(`${lock}?acquire=${holder}`);
  await harness.row("sessions: lock handover", async () => {
    const { index } = await server.get(lock);
    const waiter = server.read<readonly { Session?: string }[]>(`${lock}?index=${index}`);
    const [[released]] = await Promise.all([waiter, server.write(`${lock}?release=${holder}`)]);
    assert(released !== undefined && !released.Session, "the lock is still held");
    await server.write(`${lock}?acquire=${contender}`);
    [holder, contender] = [contender, holder];
  });
}
