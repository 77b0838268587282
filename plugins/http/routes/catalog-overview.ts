/** /v1/internal/ui/catalog-overview: how many nodes, instances and checks have each status. */

import { compareAsUtf8 } from "../../../core/base/bytes.ts";
import { foldCase, listedSpelling } from "../../../core/base/text/names.ts";
import { type JsonTextParts, jsonInInsertionOrder, jsonObjectParts, longField } from "../../../core/formats/go/json-write.ts";
import { rowsBetweenPauses, type Steps, sortInSteps } from "../../../core/scheduling/limits/steps.ts";
import type { NodeInfo } from "../../../core/state/catalog/model/records.ts";

type Tally = { Name: string } & Record<"Total" | "Passing" | "Warning" | "Critical", number>;

export function* catalogOverview(dump: Iterable<NodeInfo | undefined>): Steps<JsonTextParts> {
  return parts(yield* healthCountsOf(dump));
}

/** As in Consul, an instance's status depends only on its own checks, not on its node's. */
export function* healthCountsOf(dump: Iterable<NodeInfo | undefined>): Steps<Readonly<Record<string, readonly Tally[]>>> {
  const nodes = new Tallies();
  const services = new Tallies();
  const checks = new Tallies();
  let seen = 0;
  for (const info of dump) {
    if (info === undefined || ++seen % rowsBetweenPauses === 0) yield;
    if (info === undefined) continue;
    /** Keyed by service ID. The key "" stands for the node itself. */
    const worst = new Map<string, string>();
    for (const { name, serviceId, status } of info.checks) {
      if (++seen % rowsBetweenPauses === 0) yield;
      checks.add({ name, status });
      const id = foldCase(serviceId);
      if (status === "critical" || (status === "warning" && !worst.has(id))) worst.set(id, status);
    }
    for (const { id, service } of info.services) {
      if (++seen % rowsBetweenPauses === 0) yield;
      services.add({ key: foldCase(service), name: service, status: worst.get(foldCase(id)) ?? "passing" });
    }
    nodes.add({ name: "", status: worst.get("") ?? "passing" });
  }
  return { Nodes: yield* nodes.sorted(), Services: yield* services.sorted(), Checks: yield* checks.sorted() };
}

class Tallies {
  readonly #byName = new Map<string, Tally>();

  add({ name, key = name, status }: { readonly key?: string; readonly name: string; readonly status: string }): void {
    const tally = this.#byName.get(key) ?? { Name: name, Total: 0, Passing: 0, Warning: 0, Critical: 0 };
    this.#byName.set(key, tally);
    tally.Name = listedSpelling(tally.Name, name);
    tally.Total++;
    if (status === "passing") tally.Passing++;
    if (status === "warning") tally.Warning++;
    if (status === "critical") tally.Critical++;
  }

  sorted(): Steps<Tally[]> {
    return sortInSteps([...this.#byName.values()], (left, right) => compareAsUtf8(left.Name, right.Name));
  }
}

function parts(lists: Readonly<Record<string, readonly Tally[]>>): JsonTextParts {
  const write = ({ Name, ...counts }: Tally): string => jsonInInsertionOrder(Name === "" ? counts : { Name, ...counts });
  const listed = (tallies: readonly Tally[]) => (tallies.length === 0 ? "null" : longField(tallies, { write }));
  return jsonObjectParts(Object.entries(lists).map(([name, tallies]) => [name, listed(tallies)]));
}
