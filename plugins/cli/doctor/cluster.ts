/** The checks of a cluster. The web UI decides by the same rules. */
import { behindAfter } from "../../../core/api/store.ts";
import { parseDuration } from "../../../core/go/duration.ts";
import type { HttpClientResponse } from "../../../core/ports/http.ts";
import { type Address, formatAddress } from "../../../core/ports/net.ts";
import { mapConcurrently } from "../../../core/time/map-concurrently.ts";
import { text } from "../../../core/types/bytes.ts";
import type { Millis } from "../../../core/types/ids.ts";
import { oneLine } from "../../../core/types/one-line.ts";
import {
  type AutopilotHealthResponse,
  activeRootExpiry,
  backupState,
  type CaRoots,
  certificateExpiries,
  clusterHealth,
  failedMembers,
  type Member,
  type Metrics,
  memberStatus,
  memberVersionText,
  memoryUse,
  type Peer,
  type SnapshotSchedule,
} from "../../ui/extension.ts";
import { isPortOpen } from "../port-probe.ts";
import { checkDiskSpace } from "./disk-space.ts";
import { services } from "./health.ts";
import { type AgentReader, tokenRequiredHint } from "./reader.ts";
import { durationText, formatNames, type Report, sanitizeText } from "./report.ts";

type Check = (agent: AgentReader, report: Report) => Promise<void>;

const agentChecks = { quorum, members, ports, releases, clock, certificates, acl, tls, gossip, memory, disk, backup };
export const clusterChecks = { ...agentChecks, services };

/** Ports are tried at so many members, servers first. */
const probedMembersMax = 64;
const probesAtOnceMax = 32;
const clockTimeout: Millis = 3000;
/** Tokens, certificates and join codes expire by the clock. NTP keeps it within much less. */
const skewMax: Millis = 2000;
/** A server that cannot write answers within two seconds. Another one would wait for a leader. */
const leaderlessTimeout: Millis = 3000;
const rejectReasonLengthMax = 500;
const mebibyte = 1024 * 1024;

export async function checkCluster(agent: AgentReader, report: Report, skipped: readonly string[]): Promise<void> {
  const checks = Object.entries<Check>(clusterChecks).filter(([name]) => !skipped.includes(name));
  const all = [...checks.map(([, check]) => check), visibility];
  await Promise.all(all.map((check) => report.attempt(check(agent, report))));
}

/** Says what the run cannot see. Several checks need all members, so `-skip` does not apply. */
async function visibility(agent: AgentReader, report: Report): Promise<void> {
  const self = await agent.self();
  if (self)
    report.notes.push(`Certificates, memory and settings are those of the agent ${sanitizeText(self.Config.NodeName)} alone.`);
  const seen = (await agent.read<Member[]>("/v1/agent/members"))?.length;
  // Consul 1.8 does not mark a filtered answer, and no agent does for the anonymous token.
  const isShort = self?.DebugConfig.ACLsEnabled && seen !== undefined && seen < Number(self.Stats.serf_lan?.members);
  if (seen === 0 || isShort || agent.filtered.has("/v1/agent/members"))
    report.warning("token", "ACLs hide members.", tokenRequiredHint);
}

const readMembers = async (agent: AgentReader) => (await agent.read<(Member & { Port: number })[]>("/v1/agent/members")) ?? [];
const aliveMembers = async (agent: AgentReader) =>
  (await readMembers(agent)).filter(({ Status }) => Status === memberStatus.alive);
const isServer = ({ Tags }: Member): boolean => Tags.role === "consul";

async function quorum(agent: AgentReader, report: Report): Promise<void> {
  const members = await readMembers(agent);
  const peers = (await agent.read<{ Servers: Peer[] | null }>("/v1/operator/raft/configuration"))?.Servers;
  const hasLeader = peers?.some(({ Leader }) => Leader);
  const autopilot = hasLeader ? await agent.read<AutopilotHealthResponse>("/v1/operator/autopilot/health", {}) : undefined;
  const health = clusterHealth({ peers: peers === null ? [] : peers, autopilot: autopilot ?? undefined, members });
  const inState = (state: string) => health.servers.filter((server) => server.state === state).map(({ Node }) => Node);
  const behind = health.servers.flatMap(({ Node, report }) => {
    const age = parseDuration(report?.LastContact ?? "");
    return age.kind === "duration" && age.millis >= behindAfter ? [`${Node} by ${durationText(age.millis)}`] : [];
  });
  const causes = Object.entries({
    Failed: inState("failed"),
    Unhealthy: inState("unhealthy"),
    Behind: behind,
    Removed: health.removed,
  })
    .map(([what, names]) => (names.length > 0 ? ` ${what}: ${formatNames(names)}.` : ""))
    .join("");
  const count = `${health.votersAlive} of ${health.voters} voters are alive, and the quorum is ${health.quorum}.${causes}`;
  const restart = "Start the failed servers again. If a majority is lost for good, recover with peers.json or from a snapshot.";
  const explain = "Enough voters seem to run. Run consul doctor at each of them, and look in their logs for errors.";
  const stats = (await agent.self())?.Stats;
  const rejectReason = stats?.raft?.vote_reject_reason;
  const replace = "Start the missing server again, or add a new one. Keep an odd number of at least three.";
  const inspect = "An unhealthy server is running. Unless it has just started, check its log, its disk and its network.";
  const unhealthyAtLeader = health.servers.filter((server) => server.report?.Healthy === false).map(({ Node }) => Node);
  const alsoRepair = unhealthyAtLeader.length > 0 ? ` Also start or repair ${formatNames(unhealthyAtLeader)}.` : "";
  const rejoin = `The leader reaches servers that seem failed here. Check this agent's gossip key, gossip port and log.${alsoRepair}`;
  const isCutOff = health.servers.some((server) => server.state === "failed" && server.report?.Healthy);
  const isOnlyUnhealthy = inState("unhealthy").length > 0 && inState("failed").length === 0 && health.voters >= 3;
  const repair = isCutOff ? rejoin : isOnlyUnhealthy ? inspect : replace;
  if (health.state === "leaderless" && health.voters === 0)
    report.critical("quorum", "The cluster has never had a leader.", "Start and join as many servers as -bootstrap-expect says.");
  else if (rejectReason)
    report.critical(
      "quorum",
      `The cluster has no leader, and this server refuses to vote.${peers === undefined ? "" : ` ${count}`}`,
      oneLine(rejectReason, rejectReasonLengthMax),
    );
  else if (health.state === "leaderless")
    report.critical(
      "quorum",
      `The cluster has no leader, so writes fail. ${count}`,
      health.votersAlive < health.quorum ? restart : explain,
    );
  else if (health.state === "noQuorum")
    report.critical("quorum", `The agent reaches too few servers. ${count}`, isCutOff ? rejoin : restart);
  else if (health.state === "atRisk") report.critical("quorum", `The cluster cannot lose another server. ${count}`, repair);
  else if (health.state === "degraded") report.warning("quorum", `A server is not healthy. ${count}`, repair);
  else if (health.state === "single") report.notes.push("There is one server, so its failure stops the cluster.");
  else if (health.state !== "unknown") return;
  // A server that has restarted answers no read of the configuration before it has had a leader.
  else if (stats?.consul?.leader_addr === "")
    report.critical("quorum", "This server knows no leader.", `Run consul doctor at the other servers. ${restart}`);
  else if (members.length > 0 && !agent.filtered.has("/v1/agent/members") && !(await aliveMembers(agent)).some(isServer))
    report.critical("quorum", "The agent knows no server that is alive.", "Start the servers, or join them: consul join ADDRESS");
  else report.warning("quorum", "The failure tolerance is unknown.", "Fix the other problems, or try again after the election.");
}

async function members(agent: AgentReader, report: Report): Promise<void> {
  const failed = failedMembers(await readMembers(agent));
  if (failed.length === 0) return;
  const fix = "Start them, or check the network and gossip key. Remove one that is gone for good: consul force-leave -prune NAME";
  report.warning("members", `Members have failed: ${formatNames(failed)}.`, fix);
}

async function ports(agent: AgentReader, report: Report): Promise<void> {
  const alive = (await aliveMembers(agent)).sort((a, b) => Number(isServer(b)) - Number(isServer(a)));
  if (alive.length > probedMembersMax) report.notes.push(`Ports were tried at ${probedMembersMax} of ${alive.length} members.`);
  const targets = alive.slice(0, probedMembersMax).flatMap((member) => {
    const { Name: name, Addr: host, Port: port, Tags } = member;
    return [
      { name, use: "gossip", host, port },
      ...(isServer(member) ? [{ name, use: "server", host, port: Number(Tags.port) }] : []),
    ];
  });
  const closed = await mapConcurrently(targets, probesAtOnceMax, async ({ name, use, ...address }) =>
    (await isPortOpen(agent.context, address)) ? [] : [`the ${use} port ${formatAddress(address)} of ${name}`],
  );
  if (closed.flat().length === 0) return;
  const fix = "Open these TCP ports to all agents, or correct -bind and -advertise. Outside of their network, give -skip=ports.";
  report.warning("ports", `This machine cannot connect to ${formatNames(closed.flat())}.`, fix);
}

async function releases(agent: AgentReader, report: Report): Promise<void> {
  const alive = await aliveMembers(agent);
  const all = [...new Set(alive.map(memberVersionText))];
  if (all.length < 2) return;
  const groups = all.map((release) => {
    const names = alive.filter((member) => memberVersionText(member) === release).map(({ Name }) => Name);
    return `${/^\d/.test(release ?? "") ? "Consul " : ""}${sanitizeText(release ?? "an unknown one")} (${formatNames(names)})`;
  });
  report.warning("releases", `Agents run different releases: ${groups.sort().join("; ")}.`, "Finish the upgrade, servers first.");
}

/** Compares the header Date with this machine's clock. The other servers get no token. */
async function clock(agent: AgentReader, report: Report): Promise<void> {
  const { clock, httpClient } = agent.context;
  const self = await agent.self();
  const compare = async (name: string, send: () => Promise<HttpClientResponse>): Promise<string[]> => {
    const begun = clock.wall();
    const date = Date.parse((await send().catch(() => undefined))?.headers["date"] ?? "");
    // The header has whole seconds, and was made at some time during the request.
    const [ahead, behind] = [date - clock.wall(), begun - (date + 1000)];
    if (Math.max(ahead, behind) > skewMax) {
      const problem = `The clock of ${sanitizeText(name)} is ${ahead > 0 ? `${durationText(ahead)} ahead of` : `${durationText(behind)} behind`} this machine's.`;
      report.warning("clock", problem, "Synchronize both with NTP. Tokens and certificates expire by the clock.");
    }
    return Number.isNaN(date) ? [name] : [];
  };
  const requestWithoutToken = (address: Address) => () =>
    httpClient.request({
      method: "GET",
      url: `http://${formatAddress(address)}/v1/status/leader`,
      timeout: clockTimeout,
      withoutProxy: true,
      redirectsMax: 0,
      responseBytesMax: 1024,
    });
  const port = self?.DebugConfig.HTTPPort ?? 8500;
  const others = (await aliveMembers(agent)).filter((member) => isServer(member) && member.Addr !== self?.Member.Addr);
  const silent = await Promise.all([
    compare(self?.Config.NodeName ?? "the agent", () => agent.send("/v1/status/peers", { stale: "" })),
    ...others.slice(0, probesAtOnceMax).map(({ Name, Addr }) => compare(Name, requestWithoutToken({ host: Addr, port }))),
  ]);
  if (silent.flat().length > 0)
    report.notes.push(`Could not reach an HTTP port to check the clock of ${formatNames(silent.flat())}. Run this there, too.`);
}

const certificateNames = {
  cert: "The agent's certificate",
  https_cert: "The agent's certificate for HTTPS",
  ca: "The agent's CA",
  https_ca: "The agent's CA for HTTPS",
  connect_ca: "The root CA of the service mesh",
};

async function certificates(agent: AgentReader, report: Report): Promise<void> {
  const [self, metrics] = await Promise.all([agent.self(), agent.read<Metrics>("/v1/agent/metrics")]);
  if (!self || !metrics) return;
  const all = certificateExpiries(metrics, self.DebugConfig.AutoEncryptTLS === true);
  if (all.length === 0 && (self.DebugConfig.TLS?.InternalRPC ?? self.DebugConfig).VerifyOutgoing)
    report.notes.push("The agent does not report when its certificates expire.");
  // The roots may need a leader, and the check of the quorum already tells if there is none.
  const hasLeader = (await agent.read<string>("/v1/status/leader")) !== "";
  const hasRoots = self.DebugConfig.ConnectEnabled && hasLeader;
  const roots = hasRoots ? await agent.read<CaRoots>("/v1/connect/ca/roots", { stale: "", existing: "" }) : undefined;
  all.push(...activeRootExpiry(roots, agent.context.clock.wall()));
  for (const { name, left, state } of all) {
    const fix = name === "connect_ca" ? "Rotate it: consul connect ca set-config" : "Replace its files, and run consul reload.";
    if (state === "expired") report.critical("certificates", `${certificateNames[name]} expired ${durationText(left)} ago.`, fix);
    if (state === "expiring") report.warning("certificates", `${certificateNames[name]} expires in ${durationText(left)}.`, fix);
  }
}

async function acl(agent: AgentReader, report: Report): Promise<void> {
  const config = (await agent.self())?.DebugConfig;
  const fix = 'Set acl { enabled = true default_policy = "deny" } on all agents, and give them tokens.';
  if (config === undefined) return;
  if (!config.ACLsEnabled) report.warning("acl", "ACLs are off, so anyone who reaches an agent can change everything.", fix);
  else if ((config.ACLResolverSettings ?? config).ACLDefaultPolicy !== "deny")
    report.warning("acl", "ACLs allow by default, so requests without a token can change keys and services.", fix);
}

async function tls(agent: AgentReader, report: Report): Promise<void> {
  const self = await agent.self();
  if (!self) return;
  const { TLS, VerifyIncomingRPC, ...older } = self.DebugConfig;
  const { VerifyOutgoing, VerifyIncoming } = TLS?.InternalRPC ?? older;
  const fix = "Make certificates with consul tls init, and set verify_outgoing and, on servers, verify_incoming.";
  if (!VerifyOutgoing) report.warning("tls", "TLS is off, so tokens and data cross the network unencrypted.", fix);
  else if (self.Config.Server && !VerifyIncoming && !VerifyIncomingRPC)
    report.warning("tls", "The server port accepts callers without a certificate.", fix);
}

async function gossip(agent: AgentReader, report: Report): Promise<void> {
  const self = await agent.self();
  if (!self || self.Stats.serf_lan?.encrypted === "true") return;
  const fix = "Make a key with consul keygen, and set it as encrypt on all agents.";
  report.warning("gossip", "Gossip is not encrypted, so anyone who reaches an agent can join.", fix);
}

async function memory(agent: AgentReader, report: Report): Promise<void> {
  const metrics = await agent.read<Metrics>("/v1/agent/metrics");
  if (!metrics) return;
  const use = memoryUse(metrics);
  if (use === undefined) return void report.notes.push("The agent reports no memory limit. Only a server of Proconsul has one.");
  const problem = `The server's data takes ${Math.round(use.usedBytes / mebibyte)} of ${Math.round(use.limitBytes / mebibyte)} MiB`;
  const fix = "Delete keys or deregister services, or give the servers more memory.";
  if (use.state === "full") report.critical("memory", `${problem}, so as the leader it refuses writes that add data.`, fix);
  if (use.state === "near-limit") report.warning("memory", `${problem}.`, fix);
}

async function disk(agent: AgentReader, report: Report): Promise<void> {
  const path = "/v1/operator/autopilot/health";
  const hasLeader = (await agent.read<{ Servers: Peer[] | null }>("/v1/operator/raft/configuration"))?.Servers?.some(
    ({ Leader }) => Leader,
  );
  const autopilot = hasLeader
    ? await agent.read<AutopilotHealthResponse>(path, {})
    : await agent
        .send(path, {}, leaderlessTimeout)
        .then(({ body }) => JSON.parse(text(body)) as AutopilotHealthResponse | null)
        .catch(() => undefined); // the check of the quorum reports that there is no leader
  const failures = new Map((autopilot?.Servers ?? []).map(({ Name, WriteFailure }) => [Name, WriteFailure]));
  const self = await agent.self();
  if (self?.Stats.raft?.write_failure) failures.set(self.Config.NodeName, self.Stats.raft.write_failure);
  const fix = "Free space and inodes, or make the file system writable. The server then writes again by itself.";
  for (const [name, failure] of failures)
    if (failure)
      report.critical(
        "disk",
        `The server ${sanitizeText(name ?? "")} cannot write, so it does not count for the quorum. ${sanitizeText(failure)}`,
        fix,
      );
  checkDiskSpace(autopilot?.Servers ?? [], report);
  const unwritten = self?.Stats.agent?.write_failure;
  if (!unwritten) return;
  const problem = `This agent cannot write changes of its services and checks, so a restart may undo them. ${sanitizeText(unwritten)}`;
  report.warning("disk", problem, fix.replace("server", "agent"));
}

async function backup(agent: AgentReader, report: Report): Promise<void> {
  if ((await agent.read<string>("/v1/status/leader")) === "")
    return report.warning("backup", "No snapshot is saved without a leader.", "Restore the quorum.");
  const schedule = await agent.read<SnapshotSchedule>("/v1/operator/snapshot-schedule");
  if (schedule === null) report.notes.push("The agent does not report snapshots, so the age of the last backup is unknown.");
  if (!schedule) return;
  const { LastSuccess, LastError } = schedule;
  const last = LastSuccess ? `The last good one is ${durationText(LastSuccess.AgeSeconds * 1000)} old.` : "None has succeeded.";
  const state = backupState(schedule);
  const fix = "Make sure that the leader can write to the path of snapshot_schedule. Its log has details.";
  if (state === "off")
    report.warning("backup", "No snapshots are scheduled.", "Set snapshot_schedule on the servers, or give -skip=backup.");
  if (state === "pending") report.notes.push("The first scheduled snapshot is not saved yet.");
  if (state === "failing" || state === "overdue")
    report.warning("backup", `Scheduled snapshots are ${state}. ${last} ${sanitizeText(LastError)}`.trim(), fix);
}
