/** The content of the tour. */

interface Lesson {
  readonly title: string;
  readonly text: string;
  readonly commands: readonly string[];
  /** The page of the web UI on which the commands show, below the datacenter. */
  readonly page: string;
}

const instance = (number: number): string => `services {
  name    = "web"
  id      = "web-${number}"
  address = "10.0.0.${number}"
  port    = 8080
  check { id = "web-${number}", name = "Heartbeat", ttl = "24h", status = "passing" }
}
`;

export const lessonFiles = {
  "web.hcl": instance(1) + instance(2),
  "agent.hcl": '# An example. Try: consul validate agent.hcl web.hcl\ndata_dir = "/var/lib/consul"\n',
};

export const lessons: readonly Lesson[] = [
  {
    title: "Register a service",
    text: "Consul knows which services run where. Tell it of two web servers, and see them appear in the web UI.",
    commands: ["cat web.hcl", "consul services register web.hcl"],
    page: "services",
  },
  {
    title: "Find it",
    text: "Programs ask for a service by its name, over DNS or HTTP. They need no library and no list of addresses.",
    commands: ["dig +short web.service.consul", "curl 'localhost:8500/v1/catalog/service/web?pretty'"],
    page: "services/web",
  },
  {
    title: "Break it",
    text: "An instance whose health check fails leaves the answers at once. It returns when the check passes.",
    commands: [
      "curl -X PUT localhost:8500/v1/agent/check/fail/web-2",
      "dig +short web.service.consul",
      "curl -X PUT localhost:8500/v1/agent/check/pass/web-2",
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
    text: "Only one holder of a lock runs at a time, which is how services elect a leader. Stop the command to release it.",
    commands: ["consul lock jobs/report 'echo I lead; sleep 600'"],
    page: "locks",
  },
  {
    title: "Back up and restore",
    text: "A snapshot holds the whole state. Lose a key and bring it back. All these commands work the same on a real cluster.",
    commands: ["consul snapshot save backup.snap", "consul kv delete greeting", "consul snapshot restore backup.snap"],
    page: "kv",
  },
];
