/** The services of examples/compose/compose.yaml, each through the image's entry point. */
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { load } from "js-yaml";
import { Container, missingForContainers } from "../support/container.ts";
import { assert, describe, it } from "../support/harness.ts";
import { type Machine, Network } from "../support/network.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { root, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

enterOwnNetwork();

interface Service {
  readonly "<<"?: Service;
  readonly hostname: string;
  readonly command: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly volumes: readonly string[];
}

const compose = load(readFileSync(join(root, "examples/compose/compose.yaml"), "utf8")) as {
  readonly services: Readonly<Record<string, Service>>;
  readonly volumes: Readonly<Record<string, null>>;
};

describe("the compose file", { skip: missingForContainers() }, () => {
  it("the example compose.yaml forms a three-server cluster and keeps its data across a restart", async (test) => {
    const services = Object.entries(compose.services);
    const { machines } = await Network.create(services.length);
    const hosts = Object.fromEntries(services.map(([name], at) => [name, (machines[at] as Machine).address]));
    const folder = temporaryFolder();
    for (const name of Object.keys(compose.volumes)) mkdirSync(join(folder, name));
    const up = () =>
      Promise.all(
        services.map(([, own], at) => {
          const { hostname, command, environment, volumes } = { ...own["<<"], ...own };
          const options = { hostname, environment, hosts, volumes: volumes.map((volume) => join(folder, volume)) };
          return Container.run(test, { ...options, machine: machines[at] as Machine, command: command.split(" ") });
        }),
      );

    const containers = await up();
    const client = containers.at(-1) as Container;
    await client.retryConsul(["kv", "put", "motto", "kept"]);
    const voters = async () => (await client.consul(["operator", "raft", "list-peers"])).stdout.match(/^server\d .* true /gm);
    await waitFor(voters, (found) => found?.length === 3);
    assert.match((await client.request("GET", "/ui/")).body, /<title>Proconsul/);

    // Compose stops a service before those that it depends on.
    for (const container of containers.toReversed()) await container.terminate();
    const again = (await up()).at(-1) as Container;
    assert.equal((await again.retryConsul(["kv", "get", "motto"])).stdout, "kept\n");
  });
});
