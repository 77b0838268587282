import { spawn } from "node:child_process";
import { once } from "node:events";
import dnsPacket, { type Answer, type Packet } from "dns-packet";
import { utf8 } from "../../../../../core/base/bytes.ts";
import { formatAddress } from "../../../../../core/ports/mod.ts";
import { openJoinAddressSource } from "../../../../../plugins/auto-join/source.ts";
import { freePorts } from "../../../../support/free-ports.ts";
import { assert, describe, it } from "../../../../support/harness.ts";
import { missingProgram } from "../../../../support/system.ts";
import { waitFor } from "../../../../support/wait-limit.ts";
import { find, play, runtime, type Scene, threeJoin } from "../scene.ts";

const needsDnsmasq = { skip: missingProgram("dnsmasq", "dnsmasq-base") };

/** Returns the key that names the server. */
async function dnsmasq(scene: Scene, records: readonly string[]): Promise<string> {
  const [port] = await freePorts(1);
  const alone = ["--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--local=/test/", "--bind-interfaces"];
  const child = spawn("dnsmasq", [...alone, "--listen-address=127.0.0.1", `--port=${port}`, ...records]);
  const ended = once(child, "close");
  scene.defer(() => child.kill("SIGKILL") && ended);
  let said = "";
  child.stderr.on("data", (chunk) => (said += chunk));
  await waitFor(
    async () => said,
    (all) => all.includes("started"),
  );
  return `server=127.0.0.1:${port}`;
}

/** A server that sends all these replies to each question. */
async function scripted(scene: Scene, replies: (query: Packet) => readonly Packet[]) {
  const socket = await runtime.datagrams.bind({ host: "127.0.0.1", port: 0 }, ({ from, payload }) => {
    const query = dnsPacket.decode(Buffer.from(payload));
    for (const reply of replies(query)) socket.send(from, dnsPacket.encode({ ...query, type: "response", ...reply }));
  });
  scene.defer(() => socket.close());
  return { at: socket.local, entry: `provider=srv name=s.test server=${formatAddress(socket.local)}` };
}

const srv = (target: string, port = 81): Answer => ({ type: "SRV", name: "s.test", data: { target, port } });
const a = (name: string, data: string): Answer => ({ type: "A", name, data });

describe("provider=srv", () => {
  play("provider=srv joins three agents through the DNS server of another agent", (scene) =>
    threeJoin(scene, async (port) => {
      const other = await scene.agent();
      await other.local.registerService({ name: "seed", address: "127.0.0.1", port });
      return `provider=srv service=seed domain=service.consul server=127.0.0.1:${other.dns?.port}`;
    }),
  );

  play(
    "provider=srv joins three agents through dnsmasq",
    (scene) =>
      threeJoin(scene, async (port) => {
        const server = await dnsmasq(scene, [`--srv-host=_consul._tcp.test,s1.test,${port}`, "--address=/s1.test/127.0.0.1"]);
        return `provider=srv service=consul domain=test ${server}`;
      }),
    needsDnsmasq,
  );

  play(
    "provider=srv fetches a large answer over TCP and uses 64 of its targets",
    async (scene) => {
      const records = Array.from({ length: 100 }, (_, at) => [
        `--srv-host=s.test,h${at}.test,81`,
        `--host-record=h${at}.test,10.0.0.${at}`,
      ]);
      const found = await find(`provider=srv name=s.test port=82 ${await dnsmasq(scene, records.flat())}`);
      assert.equal(found.filter((address) => /^10\.0\.0\.\d+:82$/.test(address)).length, 64);
    },
    needsDnsmasq,
  );

  play("provider=srv uses the name servers and search domains of /etc/resolv.conf", async (scene) => {
    const known = { answers: [srv("h.test")], additionals: [a("h.test", "10.0.0.1")] };
    const { at } = await scripted(scene, ({ questions }) => [questions?.[0]?.name === "s.test" ? known : { flags: 3 }]);
    const host = { ...runtime.host, readFile: async () => utf8("nameserver 10.0.0.53\nsearch other test") };
    const bind: typeof runtime.datagrams.bind = async (local, receive) => {
      const from = { host: "10.0.0.53", port: 53 };
      const socket = await runtime.datagrams.bind(local, (packet) => receive({ ...packet, from }));
      return { local, send: (_to, payload) => socket.send(at, payload), close: () => socket.close() };
    };
    const context = { runtime: { ...runtime, host, datagrams: { bind } }, logger: runtime.logger, pool: "lan" } as const;
    assert.deepEqual(await openJoinAddressSource("provider=srv name=s", [], context).find(new AbortController().signal), [
      "10.0.0.1:81",
    ]);
  });

  play("provider=srv ignores forged replies, unrelated A records and invalid targets", async (scene) => {
    const { entry } = await scripted(scene, ({ id = 0 }) => [
      { id: id ^ 1, answers: [srv("forged.test")] },
      { questions: [{ name: "x.test", type: "SRV" }], answers: [srv("forged.test")] },
      {
        answers: [srv("."), srv("a b\n"), srv("h.test", 0), srv("H.test"), srv("elsewhere.example")],
        additionals: [a("stray.test", "10.6.6.6"), a("h.test", "10.0.0.1")],
      },
    ]);
    assert.deepEqual(await find(entry), ["10.0.0.1:81", "elsewhere.example:81"]);
  });

  play("provider=srv names the DNS server in SERVFAIL and NXDOMAIN errors", async (scene) => {
    await assert.rejects(
      find((await scripted(scene, () => [{ flags: 2 }])).entry),
      /s.test on 127.0.0.1:\d+: server misbehaving/,
    );
    await assert.rejects(find((await scripted(scene, () => [{ flags: 3 }])).entry), /s.test on 127.0.0.1:\d+: no such host/);
  });

  it("provider=srv names the option that is missing or invalid", async () => {
    await assert.rejects(find("provider=srv service=a"), /service and domain, or the key name/);
    await assert.rejects(find("provider=srv name=a port=65536"), /port must be/);
    await assert.rejects(find("provider=srv name=a server=udp://b"), /server must be/);
  });
});

describe("provider=dns", () => {
  play("provider=dns joins three agents through the system resolver", (scene) =>
    threeJoin(scene, async (port) => `provider=dns name=localhost port=${port}`),
  );

  play(
    "provider=dns resolves A and AAAA records and follows a CNAME",
    async (scene) => {
      const server = await dnsmasq(scene, [
        "--host-record=a.test,10.0.0.1",
        "--host-record=b.test,fd00::1",
        "--cname=c.test,b.test",
      ]);
      assert.deepEqual(await find(`provider=dns name=a.test ${server}`), ["10.0.0.1"]);
      assert.deepEqual(await find(`provider=dns name=c.test port=81 ${server}`), ["[fd00::1]:81"]);
      await assert.rejects(find(`provider=dns name=d.test ${server}`), /no such host/);
    },
    needsDnsmasq,
  );
});
