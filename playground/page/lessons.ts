/** The content of the tour. */

interface Lesson {
  readonly title: string;
  readonly text: string;
  readonly commands: readonly string[];
  /** The page of the web UI on which the commands show, below the datacenter. */
  readonly page: string;
}

/** Both clients begin with it. Without any service, the web UI would show a tour of its own. */
export const firstService = { name: "api", port: 9090 };

export const lessonFiles = {
  "web.hcl": `service {
  name = "web"
  port = 8080
  check { id = "web", ttl = "24h", status = "passing" }
}
`,
  "agent.hcl": '# An example. Try: consul validate agent.hcl web.hcl\ndata_dir = "/var/lib/consul"\n',
};

export const lessons: readonly Lesson[] = [
  {
    title: "Register a service",
    text: "A service registers with the agent on its own machine, together with a health check. Register web on both clients, and see it appear in the web UI.",
    commands: ["cat web.hcl", "consul services register web.hcl", "consul services register -http-addr=client-2:8500 web.hcl"],
    page: "services",
  },
  {
    title: "Find it with DNS",
    text: "Programs ask for a service by its name. An instance whose health check fails leaves the answers, and returns when the check passes.",
    commands: [
      "dig +short web.service.consul",
      "curl -X PUT client-2:8500/v1/agent/check/fail/web",
      "dig +short web.service.consul",
      "curl -X PUT client-2:8500/v1/agent/check/pass/web",
    ],
    page: "services/web",
  },
  {
    title: "Share configuration",
    text: "Store a key and watch it. Then edit its value in the web UI: the watch prints each change until you stop it.",
    commands: ["consul kv put greeting hello", "consul watch -type=key -key=greeting \\\n  'consul kv get greeting'"],
    page: "kv",
  },
  {
    title: "Hold a lock",
    text: "Only one holder of a lock runs at a time, so a job never runs twice at once. Stop the command to release the lock.",
    commands: ["consul lock jobs/report 'echo I hold it; sleep 600'"],
    page: "locks",
  },
  {
    title: "Kill the leader",
    text: "Two of three servers are a majority. They elect a new leader in a higher term, and writes go on. The killed server restarts from its data, and follows.",
    commands: ["kill leader", "consul kv put greeting 'still here'", "consul members", "restart"],
    page: "cluster",
  },
  {
    title: "Lose the majority",
    text: "One server cannot elect a leader, so a write fails after a few seconds. A stale read needs no leader, and still works. Restart the others to recover.",
    commands: ["kill server-1 server-2", "consul kv put motto 'no majority'", "consul kv get -stale greeting", "restart"],
    page: "overview",
  },
  {
    title: "Partition and heal",
    text: "Cut the leader off, and watch it step down. The majority elects another and takes a write, which the minority lacks until the partition is healed.",
    commands: [
      "use leader; partition leader; sleep 4",
      "consul kv put -http-addr=client-1:8500 greeting new",
      "consul kv get -stale greeting",
      "heal",
      "consul kv get -stale greeting",
    ],
    page: "kv/greeting",
  },
  {
    title: "Back up and restore",
    text: "A snapshot holds the whole state. Lose a key and bring it back. The consul commands of this tour work the same on a real cluster.",
    commands: [
      "consul kv put limit 100",
      "consul snapshot save backup.snap",
      "consul kv delete limit",
      "consul snapshot restore backup.snap",
    ],
    page: "kv",
  },
];
