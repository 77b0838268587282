/** Thousands of members that come with one exchange of gossip do not keep others waiting. */
import net from "node:net";
import { after } from "node:test";
import { encode } from "../../core/codec/msgpack.ts";
import { encodePushNodeState, messageType } from "../../core/swim/wire.ts";
import { type Bytes, concat } from "../../core/types/bytes.ts";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent } from "../support/program.ts";
import { needsTurnMeter, TurnMeter } from "../support/turn-meter.ts";

const members = 10_000;
/** A share of the CPU time of the whole work, so that the speed of the machine does not matter. */
const turnShareMax = 0.1;
/** A turn that is too long must be so each time: garbage collection may hit any of them. */
const attemptsMax = 3;

/** The state of a member that knows members with these names. None of them exists. */
function exchange(names: string): Bytes {
  const claims = Array.from({ length: members }, (_, at) =>
    encodePushNodeState({
      name: `${names}-${at}`,
      address: Uint8Array.of(127, 1, at >> 8, at & 255),
      port: 9,
      incarnation: 1,
      meta: undefined,
      condition: "alive",
      version: Uint8Array.of(1, 5, 2, 2, 5, 4),
    }),
  );
  return concat([Uint8Array.of(messageType.pushPull), encode({ Join: true, Nodes: members, UserStateLen: 0 }), ...claims]);
}

async function join(agent: RunningAgent, names: string): Promise<void> {
  const socket = net.connect(agent.ports.serfLan, "127.0.0.1").resume();
  socket.write(exchange(names));
  await agent.said(new RegExp(`EventMemberJoin: ${names}-${members - 1} `));
  socket.destroy();
}

describe("event loop blocking in a large gossip pool", needsTurnMeter, () => {
  let agent: RunningAgent;
  after(() => agent?.stop());

  it(`gossip push/pull with ${members} new members does not block the event loop`, async () => {
    const shares: number[] = [];
    do {
      await agent?.stop();
      const meter = await TurnMeter.create();
      agent = await RunningAgent.start({ args: ["-dev", "-log-level=info"], env: meter.env });
      const { longest, total } = await meter.measure(() => join(agent, "first").then(() => join(agent, "second")));
      console.log(`MEASURED: longest turn while a pool grows to ${2 * members} members: ${longest} of ${total} ms`);
      shares.push(longest / total);
    } while (Math.min(...shares) > turnShareMax && shares.length < attemptsMax);
    assert.ok(Math.min(...shares) <= turnShareMax, `the longest turn took ${shares.join(", ")} of the CPU time`);
  });
});
