/**
 * The agent behind the page, whichever datacenter is chosen.
 *
 *   charts.tsx    its metrics since the page was opened; chart.tsx draws one
 *   callers.tsx   its busiest callers
 *   plugins.tsx   its plugins
 *   log.tsx       its log; log-stream.ts follows it
 */

import { memberStatus, memberVersionText } from "../../rules/cluster.ts";
import { activeRootExpiry, type CaRoots, certificateExpiries, type Metrics } from "../../rules/metrics.ts";
import { agentVersionText, self } from "../base/agent.ts";
import { useLive } from "../base/live.ts";
import { displayName } from "../base/messages.ts";
import { href, localDatacenter } from "../base/router.ts";
import { durationText, minute, now, timeText } from "../base/time.ts";
import { Card } from "../catalog/detail.tsx";
import { useMembers } from "../catalog/members.ts";
import { namesText } from "../catalog/messages.ts";
import { compareNames, compareVersions, groupBy } from "../catalog/model.ts";
import { OwnWarnings } from "../catalog/warning-list.tsx";
import { LoadingOrError, Time } from "../parts/parts.ts";
import { Callers } from "./callers.tsx";
import { Charts } from "./charts.tsx";
import { Log } from "./log.tsx";
import { t } from "./messages.ts";
import { Plugins } from "./plugins.tsx";

/** Several times in each interval of the metrics, so that none is missed. */
const metricsPollInterval = 3000;
/** The number of agents that are named for each release. The page Nodes lists all. */
const namesMax = 6;

export function Page() {
  const metrics = useLive<Metrics>("agent/metrics", { every: metricsPollInterval, query: { dc: undefined } });
  const config = self.value?.Config;
  return (
    <div class="agent">
      <div class="head">
        <h1>{config ? t.titleOf(displayName(config.NodeName)) : t.title}</h1>
        {config && (
          <span class="dim">{t.about(config.Server, displayName(config.Datacenter), displayName(agentVersionText()))}</span>
        )}
      </div>
      <OwnWarnings showsIfEmpty />
      {metrics.data ? (
        <div class="stack">
          <Charts metrics={metrics.data} />
          <Callers />
          <div class="cols even level">
            <Certificates metrics={metrics.data} />
            <Releases />
          </div>
          <Plugins />
          <Log />
        </div>
      ) : (
        <LoadingOrError live={metrics} things={t.things} rule='agent_prefix "" { policy = "read" }' />
      )}
    </div>
  );
}

function Certificates({ metrics }: { metrics: Metrics }) {
  const debug = self.value?.DebugConfig;
  const roots = useLive<CaRoots>(debug?.ConnectEnabled ? "connect/ca/roots" : undefined, {
    every: minute,
    query: { dc: undefined, existing: "true" },
  });
  const own = certificateExpiries(metrics);
  const files = debug?.TLS?.InternalRPC ?? debug;
  const time = now.value;
  const all = [...own, ...activeRootExpiry(roots.data, time)];
  return (
    <Card title={t.certificates}>
      <ul class="rows">
        {all.map(({ name, left }) => (
          <li key={name}>
            <span class="grow">{t.certificateNames[name]}</span>
            <span class="dim">{t.expiry(left <= 0, durationText(Math.abs(left)))}</span>
            <span class="faint no-phone">
              <Time at={time + left}>{timeText(time + left, "date")}</Time>
            </span>
          </li>
        ))}
        {own.length === 0 && <li class="dim">{files?.CertFile || files?.CAFile ? t.notReported : t.noCertificate}</li>}
      </ul>
    </Card>
  );
}

function Releases() {
  const members = useMembers()?.filter(({ Status }) => Status !== memberStatus.left);
  const byRelease = [...groupBy(members ?? [], (member) => memberVersionText(member) ?? "")].sort(([a], [b]) =>
    compareVersions(b, a),
  );
  const all = (
    <a class="link small" href={href(["nodes"], {}, localDatacenter.value)}>
      {t.allNodes}
    </a>
  );
  return (
    <Card title={t.releases} beside={[<span key="gap" class="grow" />, all]}>
      <ul class="rows">
        {byRelease.map(([release, agents]) => {
          const { length } = agents;
          const names = agents.map(({ Name }) => Name).sort(compareNames);
          return (
            <li key={release}>
              <span class="medium release">
                {/^\d/.test(release) ? `Consul ${displayName(release)}` : displayName(release || t.unknown)}
              </span>
              <span class="grow whole dim">{namesText(names, namesMax)}</span>
              <span class="faint">{t.agents(length)}</span>
            </li>
          );
        })}
        {byRelease.length === 0 && <li class="dim">{t.noMembers}</li>}
      </ul>
    </Card>
  );
}
