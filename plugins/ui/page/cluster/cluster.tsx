/**
 * The page "Cluster": how many servers may fail, and how the members are.
 *
 *   group.ts  servers.tsx   the servers as Raft and autopilot see them
 *   map.tsx  layout.ts      round trips as a map
 *   gossip.tsx              members, datacenters and the gossip key
 */
import { request } from "../base/api.ts";
import { useCommands } from "../base/commands.ts";
import { download } from "../base/download.ts";
import { atHome, datacenter } from "../base/router.ts";
import { durationText, hour, now } from "../base/time.ts";
import { visible } from "../base/words.ts";
import { useCatalog } from "../catalog/catalog.ts";
import type { Node } from "../catalog/model.ts";
import { useChanges } from "../catalog/past.ts";
import { namesOf } from "../catalog/repairs.tsx";
import { CommandButton, type Health, Mark, Pending } from "../parts/parts.ts";
import { Datacenters, GossipKey, Members } from "./gossip.tsx";
import { type Group, useGroup } from "./group.ts";
import { MapCard } from "./map.tsx";
import { Recovery, Servers } from "./servers.tsx";
import { t } from "./words.ts";

const snapshotTimeMax = hour;

export function Page() {
  const live = useGroup();
  const group = live.data;
  const catalog = useCatalog().data;
  const lost = catalog?.nodes.filter(({ agent }) => agent === "lost") ?? [];
  return (
    <>
      {group ? (
        <Lede group={group} lost={lost} />
      ) : (
        <div class="head">
          <h1>{t.cluster}</h1>
        </div>
      )}
      <div class="stack">
        {group ? <Servers group={group} /> : <Pending live={live} things={t.things} rule={'operator = "read"'} />}
        {group && !group.leader && <Recovery group={group} />}
        <div class="cols two">
          <div>{catalog && <MapCard catalog={catalog} leader={group?.leader} />}</div>
          <div class="stack">
            {atHome.value && <Members lost={lost} />}
            <Datacenters />
            {atHome.value && <GossipKey />}
          </div>
        </div>
      </div>
    </>
  );
}

function Lede({ group, lost }: { group: Group; lost: readonly Node[] }) {
  const { leader } = group;
  const [health, headline] = verdictOn(group);
  const election = useChanges("leader")?.changes.at(-1);
  const reign =
    election?.Kind === "leader" && election.After?.Node === leader ? durationText(now.value - Date.parse(election.Time)) : "";
  const snapshot = { label: t.saveSnapshot, icon: "export", run: () => saveSnapshot({ stale: !leader }) };
  useCommands([snapshot]);
  return (
    <div class="lede verdict">
      <Mark health={health} />
      <div class="grow">
        <h1>{headline}</h1>
        <p>
          {leader && t.leads(visible(leader), reign.replace(" ", "\u00a0"))}
          {lost.length > 0 && t.areLost(lost.length, namesOf(lost))}
        </p>
      </div>
      <CommandButton class="no-phone" command={snapshot} busy={t.saving}>
        {t.snapshot}
      </CommandButton>
    </div>
  );
}

function verdictOn({ leader, spare, servers }: Group): [Health, string] {
  if (leader === undefined) return ["crit", t.leaderless];
  if (spare === undefined) return ["lost", t.led];
  const ailing = servers.filter(({ health }) => health !== "ok").length;
  return ailing > 0 ? ["warn", t.ailing(ailing, spare)] : ["ok", t.healthy(spare)];
}

/** A plain link could not carry the token. */
async function saveSnapshot(query: { stale: boolean }): Promise<void> {
  const name = datacenter.value;
  const response = await request("GET", "snapshot", { query, signal: AbortSignal.timeout(snapshotTimeMax) });
  download(`${name}-${response.headers.get("X-Consul-Index")}.snap`, await response.blob());
}
