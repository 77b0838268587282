# The entries of package.json, in the format of keys.yaml. A declaration that several entries export
# is shown with the one that is named like its adapter, or else with the first of them.

For applications:
  proconsul: Starts an agent, or a whole cluster for a test, in your own process.
  proconsul/client: The client, which works with any Consul. It calls the HTTP API, registers servers,
    and calls services by name. On Node, Bun and Deno it also has mutual TLS.
  proconsul/client/basic: A smaller client for web pages, which calls only the HTTP API.
  proconsul/web: Starts a server without sockets, in a browser or under workerd.
  proconsul/edge: Runs a server in a Durable Object of Cloudflare Workers.
  proconsul/features: The optional features that run on every runtime, to choose from at the edge.
    `proconsul` and `proconsul/web` have all of them built in.
  proconsul/rendezvous: The rendezvous server as a fetch handler, which needs only web APIs. On Node, Bun
    and Deno it can also store its data in a directory.
  proconsul/testing: The contract tests of your own key-value store, for any test runner.

For plugins:
  proconsul/cli: Runs the command `consul` with your own plugins, for a custom executable.
  proconsul/plugin: The stable interface for plugins, with the types of all extension points.
