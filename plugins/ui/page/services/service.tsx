import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { features } from "../base/agent.ts";
import { facts } from "../base/base.ts";
import { datacenter, href, route } from "../base/router.ts";
import { settings } from "../base/settings.ts";
import { durationText, now } from "../base/time.ts";
import { figure } from "../base/words.ts";
import { DetailHead } from "../catalog/detail.tsx";
import { Since, Tags } from "../catalog/health.tsx";
import { answers, type Catalog, causeOf, countOf, healthyOf, isTroubled, keyOn, type Service } from "../catalog/model.ts";
import { usePast, useSince } from "../catalog/past.ts";
import { t as common } from "../catalog/words.ts";
import { Failure, healthWords, Icon, Loading, Tabs, Undos } from "../parts/parts.ts";
import { Aside, Json, Metadata } from "./aside.tsx";
import { History, LeadUp } from "./history.tsx";
import { Instances } from "./instances.tsx";
import { linkAddress } from "./link-address.ts";
import { t } from "./words.ts";

const consulTabs = new Map([
  ["tags", "metadata"],
  ["intentions", "topology"],
  ["upstreams", "topology"],
]);

/** Reads NAME/TAB or NAME/NODE/ID. Consul's own page writes NAME/instances/NODE/ID/TAB. */
function readPlace(): { tab: string; chosen?: string } {
  const rest = route.value.rest.slice(1).filter(Boolean);
  const [first = "", second] = rest[0] === "instances" && rest.length > 2 ? rest.slice(1) : rest;
  return second && rest[0] !== "intentions" ? { tab: "", chosen: keyOn(first, second) } : { tab: consulTabs.get(first) ?? first };
}

export function ServicePage({ service, catalog }: { service: Service; catalog: Catalog }) {
  const past = usePast(catalog);
  const since = useSince()(service);
  const place = readPlace();
  const labels = {
    "": `${common.instances} ${figure(service.instances.length)}`,
    topology: t.topology,
    ...(features.value.changes && { history: t.history }),
    metadata: t.metadata,
    json: "JSON",
  };
  const tab = Object.hasOwn(labels, place.tab) ? place.tab : "";
  const tabs = Object.entries(labels).map(([name, label]) => ({
    label,
    href: href(["services", service.name, name].filter(Boolean)),
    selected: name === tab,
  }));
  return (
    <>
      <DetailHead subject={service} among={catalog.services}>
        <Tags tags={service.tags} />
        <span class="grow" />
        <Links service={service} />
      </DetailHead>
      <Verdict service={service} since={since} />
      <Tabs tabs={tabs} />
      <Undos />
      {tab === "topology" ? (
        <LoadedTopology service={service} catalog={catalog} />
      ) : (
        <div class="cols two">
          <div class="stack">
            {tab === "" && <Instances service={service} chosen={place.chosen} past={past} />}
            {tab === "" && past && since && isTroubled(service) && <LeadUp service={service} past={past} since={since} />}
            {tab === "history" && past && <History service={service} past={past} />}
            {tab === "metadata" && <Metadata service={service} />}
            {tab === "json" && <Json service={service} />}
          </div>
          <Aside service={service} />
        </div>
      )}
    </>
  );
}

/** Loads the code of the tab when it is first opened. */
function LoadedTopology(props: { service: Service; catalog: Catalog }) {
  const [loaded, setLoaded] = useState({ Tab: (_: typeof props): ComponentChildren => <Loading /> });
  useEffect(() => {
    void import("../intentions/topology.tsx").then(
      ({ Topology }) => setLoaded({ Tab: Topology }),
      (error) => setLoaded({ Tab: () => <Failure error={error} /> }),
    );
  }, []);
  return <loaded.Tab {...props} />;
}

function Verdict({ service, since }: { service: Service; since: number | undefined }) {
  const { instances, health } = service;
  if (health === "ok" || health === "lost") return <p class="dim verdict">{t.allPass(instances.length)}</p>;
  const cause = causeOf(health) as keyof typeof t.states;
  const [answering, healthy] = [instances.filter(answers).length, healthyOf(service)];
  return (
    <p class="dim verdict">
      {cause !== health && <b>{t.verdict(healthWords[health])}</b>}
      {t.affected(countOf(instances, cause), instances.length, t.states[cause], since !== undefined)}
      {since !== undefined && (
        <>
          <b>
            <Since at={since} />
          </b>
          {t.lasting(durationText(now.value - since))}
        </>
      )}
      {answering > healthy ? t.meshGets(healthy, answering) : t.callersGet(answering, instances.length - answering)}
    </p>
  );
}

/** The dashboard of the agent's configuration, and the user's own links. */
function Links({ service }: { service: Service }) {
  return [{ name: t.dashboard, url: facts.dashboard ?? "" }, ...settings.links.value].map(({ name, url }, at) => {
    const address = linkAddress(url, { service: service.name, datacenter: datacenter.value });
    return (
      address && (
        <a key={url} class="btn no-phone" href={address} target="_blank" rel="noreferrer">
          <Icon name={at === 0 ? "chart" : "out"} />
          {name}
        </a>
      )
    );
  });
}
