/** Merges the central defaults into the proxies and gateways of an answer, if the query asks. */
import { defaultsNameOf, requestOf, withServiceConfig } from "../../connect/service-config.ts";
import type { Steps } from "../../types/steps.ts";
import { serviceConfig } from "../apply/config-entries.ts";
import type { Answers, Merging, Selecting } from "../model/queries.ts";
import type { ServiceInstance, ServiceRecord } from "../model/records.ts";
import type { ResultFilter } from "../model/result-filter.ts";
import type { Tables } from "../tables/tables.ts";
import { topics } from "../tables/watch.ts";

type Select<Query, Answer> = (tables: Tables, query: Query, resultFilter?: ResultFilter) => Selecting<Answer>;
type Merge = (service: ServiceRecord) => ServiceRecord;

export function withDefaults<Query extends Merging, Answer>(
  select: Select<Query, Answer>,
  mergeAll: (answer: Answer, merge: Merge) => Steps<Answer>,
): Select<Query, Answer> {
  return (tables, query, resultFilter) => {
    const found = select(tables, query, resultFilter);
    if (!query.mergesDefaults) return found;
    const merge: Merge = (service) => {
      if (service.kind === "") return service;
      const { proxy = {} } = service;
      const request = { kind: "serviceConfig", ...requestOf(defaultsNameOf(service), proxy) } as const;
      return { ...service, proxy: withServiceConfig(proxy, serviceConfig(tables, request, resultFilter).answer) };
    };
    function* answer(): Steps<Answer> {
      return yield* mergeAll(yield* found.answer, merge);
    }
    const index = Math.max(found.index, tables.maxIndex(topics.configEntries));
    return { ...found, index, answer: answer(), wakes: [...found.wakes, topics.configEntries] };
  };
}

export function* ofInstances<Item extends Pick<ServiceInstance, "service">>(
  instances: readonly Item[],
  merge: Merge,
): Steps<readonly Item[]> {
  const merged: Item[] = [];
  for (const instance of instances) {
    merged.push({ ...instance, service: merge(instance.service) });
    yield;
  }
  return merged;
}

export function* ofNode(found: Answers["nodeServices"], merge: Merge): Steps<Answers["nodeServices"]> {
  if (found === undefined) return undefined;
  const instances = found.services.map((service) => ({ service }));
  return { ...found, services: (yield* ofInstances(instances, merge)).map(({ service }) => service) };
}
