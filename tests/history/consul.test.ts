/**
 * The history test with Consul 1.8.7, as a control: it shows that the checks ask for nothing that a
 * correct cluster cannot do, and where Proconsul promises more.
 */
import { it } from "../support/harness.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { findPeer } from "../support/peer.ts";
import { shortElectionTimeout } from "./cluster.ts";
import { fillsDisk, longFaults, shortFaults } from "./history.ts";
import { describeHistory } from "./suite.ts";

enterOwnNetwork();

const consul = findPeer("consul");

/**
 * Only Consul Enterprise has read replicas. But a new server has no vote until autopilot has found
 * it stable, so with this setting the fourth server remains a non-voter of Raft.
 */
const neverPromote = '-hcl=autopilot { server_stabilization_time = "24h" }';

if ("missing" in consul) it("Consul 1.8.7 under faults", { skip: consul.missing }, () => {});
else
  describeHistory(
    {
      name: "Consul 1.8.7",
      path: consul.path,
      args: { voter: [neverPromote, shortElectionTimeout], replica: [neverPromote, shortElectionTimeout], client: [] },
      // Consul has no stream of changes.
      watchKinds: ["default", "consistent", "health"],
      // After its disk was full, Consul can panic with "log not found" at its next start.
      shortFaults: shortFaults.filter((kind) => !fillsDisk(kind)),
      // Consul adds a server at a new address as a non-voter, which `neverPromote` makes it remain.
      longFaults: longFaults.filter((kind) => !/move|swap/.test(kind)),
    },
    {
      "keys are linearizable with default reads, too":
        "A leader answers default reads before it has applied its log, and until it notices that it is deposed.",
      "a lock stays free for the lock-delay of a destroyed session":
        "The leader checks the delay before it appends to the log, and so misses a destruction that is under way.",
      "the catalog agrees with the agents after a restore": "Agents notice a restore only at their next periodic sync.",
      "a watcher gets an acknowledged change or an error in time":
        "A query that waits over a link that is cut or slow ends only when the connection's keep-alive fails.",
      "a lock is free in time after its holder's machine has lost power":
        "A machine that is back before gossip has missed it, or at the election, keeps its sessions.",
    },
  );
