/**
 * Makes one measurement of one subject, and sends its figures to the process that started it. When
 * this process ends, for whatever reason, tests/support kills the servers and removes their
 * folders.
 *
 * usage: measure.mjs FAMILY OPTIONS      OPTIONS: BenchOptions as JSON
 */
import { acl } from "./acl.ts";
import { changes } from "./changes.ts";
import { churn } from "./churn.ts";
import { cluster } from "./cluster.ts";
import { failover } from "./etcd/failover.ts";
import { besideEtcd } from "./etcd/workload.ts";
import { fairness } from "./fairness.ts";
import { features } from "./features/features.ts";
import type { RowResult } from "./features/harness.ts";
import type { Figure } from "./figures.ts";
import { fleet, idle } from "./fleet.ts";
import { follow } from "./follow.ts";
import { interfaces } from "./interfaces/interfaces.ts";
import { largeFleet, largeFleetSubscriptions } from "./large-fleet/large-fleet.ts";
import { limit } from "./limit.ts";
import type { BenchOptions } from "./options.ts";
import { productionAgent } from "./production/agent.ts";
import { productionCluster, productionRestricted, productionServers } from "./production/cluster.ts";
import { productionConnect } from "./production/connect.ts";
import { scale as atScale } from "./scale.ts";
import type { FamilyName } from "./side-by-side.ts";
import { watch } from "./watch.ts";
import { write } from "./write.ts";

const families: Readonly<Record<FamilyName, (options: BenchOptions) => AsyncGenerator<Figure | RowResult>>> = {
  features,
  interfaces,
  "production-cluster": productionCluster,
  "production-servers": productionServers,
  "production-restricted": productionRestricted,
  "production-agent": productionAgent,
  "production-connect": productionConnect,
  write,
  limit,
  watch,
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
