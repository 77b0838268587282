// The program behind `npm start`: `consul agent -dev`, with settings for a person who tries it for
// the first time. Further arguments are flags of the agent, and override these settings.
const flags = [
  // At the level info, log lines would follow the suggested command.
  "-log-level=warn",
  // Leave at once at Ctrl-C. By default, a server exits with 1 and does not leave, as in Consul.
  "-hcl=skip_leave_on_interrupt = false",
  '-hcl=performance { leave_drain_time = "0s" }',
];

process.argv.splice(2, 0, "agent", "-dev", ...flags);
process.env.CONSUL_QUICK_START = "1";
require("./consul.cjs");
