name: Bug report
description: Proconsul does not do what its documentation says, or differs from Consul.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >-
        Do not report a vulnerability here: follow `SECURITY.md`. Remove tokens, gossip keys and
        private keys from everything that you paste. `docs/reference/differences.md` lists the
        intended differences from Consul.
  - type: textarea
    id: version
    attributes:
      label: Version and system
      description: The output of `consul version`, the runtime, the operating system, and how you installed Proconsul.
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce
      description: The configuration and the commands. For a cluster, say which agents run Proconsul and which run Consul.
    validations:
      required: true
  - type: textarea
    id: result
    attributes:
      label: Expected and actual result
      description: If you have tried the same steps with Consul, give its version and its result.
    validations:
      required: true
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: The agent's log with `-log-level=debug`, and the output of `consul doctor`.
      render: text
