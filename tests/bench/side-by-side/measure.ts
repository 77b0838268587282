/**
 * Makes one measurement of one subject, and sends its figures to the process that started it. When
 * this process ends, for whatever reason, tests/support kills the servers and removes their
 * folders.
 *
 * usage: measure.mjs FAMILY OPTIONS      OPTIONS: BenchOptions as JSON
 */
import { acl } from "./acl.ts";
import { agent } from "./agent.ts";
import { catalog } from "./catalog.ts";
import { changes } from "./changes.ts";
import { churn } from "./churn.ts";
import { client } from "./client.ts";
import { cluster } from "./cluster.ts";
import { dns } from "./dns.ts";
import { failover } from "./etcd/failover.ts";
import { besideEtcd } from "./etcd/workload.ts";
import { fairness } from "./fairness.ts";
import { fetchByName } from "./fetch.ts";
import type { Figure } from "./figures.ts";
import { fleet, idle } from "./fleet.ts";
import { follow } from "./follow.ts";
import { health } from "./health.ts";
import { kvRead } from "./kv-read.ts";
import { kvWrite } from "./kv-write.ts";
import { largeFleet, largeFleetSubscriptions } from "./large-fleet/large-fleet.ts";
import { limit } from "./limit.ts";
import { memory } from "./memory.ts";
import type { BenchOptions } from "./options.ts";
import { productionAgent } from "./production/agent.ts";
import { productionCluster, productionRestricted, productionServers } from "./production/cluster.ts";
import { productionConnect } from "./production/connect.ts";
import { scale as atScale } from "./scale.ts";
import type { FamilyName } from "./side-by-side.ts";
import { startup } from "./startup.ts";
import { watch } from "./watch.ts";
import { write } from "./write.ts";

const families: Readonly<Record<FamilyName, (options: BenchOptions) => AsyncGenerator<Figure>>> = {
  "production-cluster": productionCluster,
  "production-servers": productionServers,
  "production-restricted": productionRestricted,
  "production-agent": productionAgent,
  "production-connect": productionConnect,
  write,
  "kv-write": kvWrite,
  "kv-read": kvRead,
  limit,
  catalog,
  health,
  agent,
  dns,
  client,
  fetch: fetchByName,
  watch,
  startup,
  memory,
  churn,
  changes,
  follow,
  acl,
  fairness,
  cluster,
  etcd: besideEtcd,
  failover,
  fleet,
  "large-fleet": largeFleet,
  "large-fleet-subscriptions": largeFleetSubscriptions,
  idle,
  scale: atScale,
};

// The process that wanted the figures has ended.
process.once("disconnect", () => process.exit(1));

const [family, options] = process.argv.slice(2) as [FamilyName, string];
try {
  for await (const figure of families[family](JSON.parse(options)))
    await new Promise((sent) => process.send?.(figure, undefined, undefined, sent));
  process.exit(0);
} catch (error) {
  console.error((error as Error).message);
  process.exit(1);
}
