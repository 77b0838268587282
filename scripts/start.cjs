// The program behind `npm start`: `consul agent -dev`, with settings for a person who tries it for
// the first time. Further arguments are flags of the agent, and override these settings.
const flags = [
  // With the log of the start-up, the suggested command would not be the last line.
  "-log-level=warn",
  // As in Consul, a server exits with 1 at Ctrl-C, and does not leave.
  "-hcl=skip_leave_on_interrupt = false",
  '-hcl=performance { leave_drain_time = "0s" }',
];

process.argv.splice(2, 0, "agent", "-dev", ...flags);
process.env.CONSUL_QUICK_START = "1";
require("./consul.cjs");
