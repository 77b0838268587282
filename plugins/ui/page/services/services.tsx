/**
 * The list of services. The other files make the page of one:
 *
 *   service.tsx               its head and tabs
 *   instances.tsx  check.tsx  instances that open in their row
 *   history.tsx               the changes that led up to a failure
 *   aside.tsx                 DNS names and metadata
 */

import { useState } from "preact/hooks";
import { sameName } from "../../../../core/base/text/names.ts";
import { isUsableAddress } from "../../../../core/protocols/dns/host-address.ts";
import { self } from "../base/agent.ts";
import { requestJson } from "../base/api.ts";
import { useCommands } from "../base/commands.ts";
import { displayName, formatCount } from "../base/messages.ts";
import { href, isLocalDatacenter, navigate, route } from "../base/router.ts";
import { oneByOne, type Task } from "../base/task.ts";
import { isWebAddress, NotInCatalog, WithCatalog } from "../catalog/detail.tsx";
import { HealthTimeline, InstanceDots, NameCell, StateCell, Tags } from "../catalog/health.tsx";
import { useRecentHistory } from "../catalog/history.ts";
import { Listing } from "../catalog/listing.tsx";
import { t as common } from "../catalog/messages.ts";
import { type Catalog, isInDns, type Service, serverServiceId } from "../catalog/model.ts";
import { notifyIfDeferred } from "../catalog/repairs.tsx";
import { Button, CommandButton, closeDialog, Dialog, openDialog, runTask } from "../parts/parts.ts";
import { t } from "./messages.ts";
import { ServicePage } from "./service.tsx";

export function Page() {
  const [name] = route.value.rest;
  const draw = (catalog: Catalog) => {
    if (!name) return <Services catalog={catalog} />;
    // Events, and the links of other tools, name a sidecar by its own service name.
    const service =
      catalog.services.find((service) => sameName(service.name, name)) ??
      catalog.services.find(({ instances }) =>
        instances.some(({ sidecars }) => sidecars.some((one) => sameName(one.name, name))),
      );
    return service ? (
      <ServicePage key={name} service={service} catalog={catalog} />
    ) : (
      <NotInCatalog kind="service" name={name} catalog={catalog} />
    );
  };
  return <WithCatalog>{draw}</WithCatalog>;
}

function Services({ catalog }: { catalog: Catalog }) {
  const past = useRecentHistory(catalog);
  const register = { label: t.registerService, icon: "plus", writes: true, run: () => openDialog(<RegisterDialog />) };
  useCommands(isLocalDatacenter.value ? [register] : []);
  const columns = [
    { label: common.service, sort: "name" },
    { label: common.health, sort: "health", class: "optional-4" },
    { label: common.instances, sort: "instances", span: 2, class: "optional-3" },
    ...(past ? [{ label: common.lastDay, class: "optional-2" }] : []),
    { label: common.tags, class: "optional-1" },
  ];
  const cells = (service: Service) => {
    const inDns = service.instances.filter(isInDns).length;
    const all = service.instances.length;
    return (
      <>
        <NameCell subject={service} />
        <StateCell subject={service} class="optional-4" />
        <td class="fit num no-phone dim count optional-3">
          {inDns < all && (
            <>
              <b class="medium">{formatCount(inDns)}</b> /{" "}
            </>
          )}
          {formatCount(all)}
        </td>
        <td class="fit optional-3">
          <InstanceDots service={service} />
        </td>
        {past && (
          <td class="fit no-phone optional-2">
            <HealthTimeline subject={service} past={past} />
          </td>
        )}
        <td class="max tags no-phone optional-1">
          <Tags tags={service.tags} />
        </td>
      </>
    );
  };
  return (
    <Listing kind="service" all={catalog.services} search={t.search} columns={columns} cells={cells}>
      {isLocalDatacenter.value && (
        <CommandButton class="no-phone" command={register}>
          {t.register}
        </CommandButton>
      )}
    </Listing>
  );
}

const blank = { name: "", address: "", port: "", tags: "", url: "" };
const portMax = 65_535;

async function register(task: Task, { name, address, port, tags, url }: typeof blank): Promise<void> {
  if (!/^\d*$/.test(port) || Number(port) > portMax) throw new Error(t.badPort);
  // The API takes any text, but DNS could not give it out.
  if (!isUsableAddress(address)) throw new Error(t.badAddress);
  if (url !== "" && !isWebAddress(url)) throw new Error(t.badUrl);
  // Even on a client, the instance would join the servers' addresses in DNS.
  if (sameName(name, serverServiceId)) throw new Error(t.reserved);
  // The agent would replace a service of the same ID silently.
  const ids = Object.keys(await requestJson<object>("GET", "agent/services"));
  if (ids.some((id) => sameName(id, name))) throw new Error(t.taken(name));
  const Checks = url === "" ? [] : [{ HTTP: url, Interval: "10s" }];
  const service = { Name: name, Address: address, Port: Number(port), Tags: tags.match(/[^\s,，]+/g), Checks };
  await task.forEach(oneByOne([service]), ([body]) => requestJson("PUT", "agent/service/register", { body }));
  if (!task.isCancelled()) navigate(href(["services", name]));
  notifyIfDeferred();
}

function RegisterDialog() {
  const [form, setForm] = useState(blank);
  const labels = { name: t.name, address: common.address, port: t.port, tags: common.tags, url: t.checkUrl };
  return (
    <Dialog title={t.registerService} icon="services">
      <p class="dim">{t.belongsTo(displayName(self.value?.Config.NodeName ?? ""))}</p>
      {Object.entries(labels).map(([field, label]) => (
        <label key={field}>
          <span class="small dim">{label}</span>
          <span class="field">
            <input autocapitalize="off" onInput={(event) => setForm({ ...form, [field]: event.currentTarget.value.trim() })} />
          </span>
        </label>
      ))}
      <div class="row">
        <Button
          class="main"
          writes
          submits
          off={form.name === "" ? t.needsName : undefined}
          onClick={() => runTask((task) => register(task, form))}
        >
          {t.register}
        </Button>
        <Button onClick={closeDialog}>{common.cancel}</Button>
      </div>
    </Dialog>
  );
}
