/** The live view of the cluster, with the controls of each agent. */
import { messageOf } from "../../core/errors/errors.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { type AgentStatus, errorOf, roleOf } from "../cluster/status.ts";
import { Icon } from "./icon.tsx";

export function Agents({ cluster }: { cluster: Cluster }) {
  return (
    <fieldset class="agents" aria-label="Agents">
      {cluster.agents.value.map((agent) => (
        <Agent key={agent.name} agent={agent} cluster={cluster} />
      ))}
    </fieldset>
  );
}

/** The buttons bypass the terminal, so that they work while a command runs there. */
function Agent({ agent, cluster }: { agent: AgentStatus; cluster: Cluster }) {
  const { name, state, raft, partition } = agent;
  const role = roleOf(agent);
  const action = (label: string, act: "kill" | "restart" | "partition" | "heal") => (
    <button
      type="button"
      class={act === "kill" ? "btn tiny risk" : "btn tiny"}
      aria-label={`${label} ${name}`}
      onClick={() => Promise.resolve(cluster[act]([name])).catch((error) => cluster.onEvent(messageOf(error)))}
    >
      {label}
    </button>
  );
  return (
    <section class="card agent" aria-label={name} data-role={role} data-partitioned={partition !== undefined}>
      <label title={`Let the terminal and the web UI talk to ${name}`}>
        <input type="radio" name="agent" checked={cluster.chosen.value === name} onChange={() => cluster.use(name)} />
        {name}
      </label>
      <span class="role">
        {role === "Leader" && <Icon name="crown" />}
        {role}
      </span>
      <small class="faint">
        {raft
          ? `Term ${raft.term} · commit index ${raft.commitIndex}`
          : state === "running"
            ? agent.address
            : "Its data are kept"}
      </small>
      <div class="row">
        {state === "running" ? action("Kill", "kill") : action("Restart", "restart")}
        {partition ? action("Heal", "heal") : action("Partition", "partition")}
        {partition && <small class="partitioned">Partitioned</small>}
      </div>
    </section>
  );
}

/** Names the agent at localhost, and explains it if requests to that agent fail. */
export function Connection({ cluster }: { cluster: Cluster }) {
  const agents = cluster.agents.value;
  const agent = agents.find(({ name }) => name === cluster.chosen.value)!;
  const error = errorOf(agent, agents);
  const health = error === undefined ? "ok" : agent.state === "stopped" ? "crit" : "warn";
  return (
    <p class={`connection ${health}`} role="status">
      <svg class={`h ${health}`} aria-hidden="true">
        <use href={`#h-${health}`} />
      </svg>
      <span>
        The terminal and the web UI talk to <b>{agent.name}</b>. {error}
      </span>
    </p>
  );
}
