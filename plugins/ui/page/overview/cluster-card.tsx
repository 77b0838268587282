import { useLive } from "../base/live.ts";
import { atHome, href } from "../base/router.ts";
import { durationText, now } from "../base/time.ts";
import { figure, visible } from "../base/words.ts";
import { Card, Facts } from "../catalog/detail.tsx";
import { serversOf, useAutopilot, useLeader } from "../catalog/members.ts";
import { type Catalog, countOf } from "../catalog/model.ts";
import type { Past } from "../catalog/past.ts";
import { t as common } from "../catalog/words.ts";
import { Mark } from "../parts/parts.ts";
import { t } from "./words.ts";

/** Only a server's gauge tells the number of keys without listing them all. */
function useKeyCount(): number | undefined {
  const { data } = useLive<{ Gauges: { Name: string; Value: number }[] }>(atHome.value ? "agent/metrics" : undefined, {
    every: 10_000,
  });
  return data?.Gauges.find(({ Name }) => Name.endsWith(".state.kv_entries"))?.Value;
}

export function ClusterCard({ catalog, past }: { catalog: Catalog; past: Past | undefined }) {
  const { nodes, instances } = catalog;
  const leader = useLeader(catalog);
  const verdict = useAutopilot();
  const keys = useKeyCount();
  const election = past?.changes.findLast((change) => change.Kind === "leader");
  const reign =
    election && election.After?.Node === leader?.name && t.lasting(durationText(now.value - Date.parse(election.Time)));
  const health = verdict?.Healthy ? "ok" : "warn";
  const state = verdict && (
    <>
      <span class="grow" />
      <a class={`state ${health}`} href={href(["cluster"])}>
        <Mark health={health} />
        {verdict.Healthy ? t.healthy : t.degraded}
      </a>
    </>
  );
  return (
    <Card title={t.cluster} beside={state}>
      <Facts
        facts={[
          [
            t.leader,
            leader ? (
              <span key="leader">
                <b>{visible(leader.name)}</b> <span class="faint">{reign}</span>
              </span>
            ) : (
              "–"
            ),
          ],
          [t.servers, verdict ? t.mayFail(serversOf(catalog).length, verdict.FailureTolerance) : serversOf(catalog).length],
          [common.title.node, t.nodesLost(nodes.length, nodes.filter(({ agent }) => agent === "lost").length)],
          [common.instances, t.instancesPassing(instances.length, countOf(instances, "ok"))],
          [t.keys, keys && figure(keys)],
        ]}
      />
    </Card>
  );
}
