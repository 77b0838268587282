/**
 * The health of the servers as they report it, and the effect of the settings in the log on the
 * leader.
 */
import { after, before } from "node:test";
import { Group, readJson, type Server } from "../support/group.ts";
import { assert, describe, it } from "../support/harness.ts";
import { waitFor } from "../support/wait-limit.ts";

interface Health {
  readonly Healthy: boolean;
  readonly FailureTolerance: number;
  readonly Servers: readonly Shown[] | null;
}

interface Shown {
  readonly ID: string;
  readonly Name: string;
  readonly Healthy: boolean;
  readonly LastTerm: number;
}

interface State {
  readonly Healthy: boolean;
  readonly Leader: string;
  readonly Voters: readonly string[];
  readonly Servers: Readonly<Record<string, { readonly ID: string; readonly Name: string; readonly Status: string }>>;
}

const path = "/v1/operator/autopilot/";

describe("autopilot with three servers", () => {
  let group: Group;
  before(async () => {
    // This group's configuration keeps dead servers.
    group = await Group.start();
  });
  after(() => group.stop());

  /** Undefined while there is no leader. */
  const healthAt = async (server: Server): Promise<Health | undefined> => {
    const { status, body } = await server.agent.request("GET", `${path}health`);
    if (status === 500) return undefined;
    const health = JSON.parse(body) as Health;
    assert.equal(status, health.Healthy ? 200 : 429);
    return health;
  };

  /**
   * Asks all servers until `holds` accepts their answers together. The leader looks every two
   * seconds.
   */
  async function until(servers: readonly Server[], holds: (reports: readonly Health[]) => boolean): Promise<readonly Health[]> {
    const reports = await waitFor(
      () => Promise.all(servers.map(healthAt)),
      (current) => current.every((health) => health !== undefined) && holds(current),
    );
    return reports as readonly Health[];
  }

  const names = (health: Health, wanted: (server: Shown) => boolean = () => true): string =>
    (health.Servers ?? [])
      .filter(wanted)
      .map(({ Name }) => Name)
      .sort()
      .join();

  it("GET /v1/operator/autopilot/health lists the same servers and FailureTolerance 1 on every server", async () => {
    const reports = await until(group.servers, (current) => {
      const terms = new Set(current.flatMap(({ Servers }) => (Servers ?? []).map(({ LastTerm }) => LastTerm)));
      return current.every(({ Healthy, FailureTolerance }) => Healthy && FailureTolerance === 1) && terms.size === 1;
    });
    const ids = reports.map(({ Servers }) => Servers?.map(({ ID }) => ID).sort());
    for (const reported of ids) assert.deepEqual(reported, ids[0]);
    assert.equal(names(reports[0] as Health), group.servers.map(({ name }) => name).join());
  });

  it("autopilot settings come from the config file until `set-config` on any server changes them", async () => {
    const [one, other] = group.servers as [Server, Server, Server];
    const shown = async (server: Server): Promise<string> =>
      (await server.agent.retryConsul(["operator", "autopilot", "get-config"])).stdout;
    assert.match(await shown(one), /^CleanupDeadServers = false\nLastContactThreshold = 200ms\nMaxTrailingLogs = 250\n/);
    const set = await other.agent.retryConsul(["operator", "autopilot", "set-config", "-max-trailing-logs=500"]);
    assert.equal(set.stdout, "Configuration updated!\n");
    assert.match(await shown(one), /^CleanupDeadServers = false\nLastContactThreshold = 200ms\nMaxTrailingLogs = 500\n/);
    const { ModifyIndex } = await readJson<{ ModifyIndex: number }>(one.ports.http, `${path}configuration`);
    const late = await waitFor(
      () => one.agent.request("PUT", `${path}configuration?cas=${ModifyIndex - 1}`, "{}"),
      ({ status }) => status === 200,
    );
    assert.equal(late.body.trim(), "false");
  });

  it("GET /v1/operator/autopilot/state returns the IDs and statuses of the leader and the voters", async () => {
    const state = await waitFor(
      async () => (await (group.servers[1] as Server).agent.json(`${path}state`)) as State,
      ({ Healthy, Voters }) => Healthy && Voters.length === 3,
    );
    assert.deepEqual([...state.Voters].sort(), Object.keys(state.Servers));
    assert.deepEqual(
      Object.values(state.Servers).map(({ Status, ID }) => Status === (ID === state.Leader ? "leader" : "voter")),
      [true, true, true],
    );
    const { stdout } = await (group.servers[2] as Server).agent.retryConsul(["operator", "autopilot", "state"]);
    assert.match(stdout, /^Healthy: +true\nFailure Tolerance: +1\n/);
  });

  it("`consul operator raft transfer-leader -id` sent to a follower makes the given server the leader", async () => {
    const before = await group.leader();
    const follower = group.servers.find((server) => server !== before) as Server;
    const wanted = group.servers.find((server) => server !== before && server !== follower) as Server;
    const { Servers } = (await follower.agent.json(`${path}state`)) as State;
    const id = Object.values(Servers).find(({ Name }) => Name === wanted.name)?.ID as string;
    const { stdout } = await follower.agent.retryConsul(["operator", "raft", "transfer-leader", `-id=${id}`]);
    assert.equal(stdout, "Success\n");
    assert.equal((await group.leader()).name, wanted.name);
    const refused = await follower.agent.request("POST", "/v1/operator/raft/transfer-leader?id=nobody");
    assert.equal(refused.status, 500);
    assert.match(refused.body, /no server with the ID "nobody" is a voter/);
  });

  it("autopilot reports unhealthy with a dead server, and healthy once -cleanup-dead-servers removes it", async () => {
    const leader = await group.leader();
    const dead = group.servers.find((server) => server !== leader) as Server;
    const rest = group.servers.filter((server) => server !== dead);
    await group.kill(dead);
    const bad = (health: Health): boolean =>
      !health.Healthy && health.FailureTolerance === 0 && names(health, ({ Healthy }) => !Healthy) === dead.name;
    await until(rest, (current) => current.every(bad));
    assert.equal(((await leader.agent.json("/v1/status/peers")) as string[]).length, 3);
    await leader.agent.retryConsul(["operator", "autopilot", "set-config", "-cleanup-dead-servers=true"]);
    const good = (health: Health): boolean => health.Healthy && names(health) === rest.map(({ name }) => name).join();
    await until(rest, (current) => current.every(good));
    await group.fresh();
    assert.equal(((await leader.agent.json("/v1/status/peers")) as string[]).length, 2);
  });
});
