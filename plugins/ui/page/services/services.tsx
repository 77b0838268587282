/**
 * The list of services. The other files make the page of one:
 *
 *   service.tsx               its head and tabs
 *   instances.tsx  check.tsx  instances that open in their row
 *   history.tsx               the changes that led up to a failure
 *   aside.tsx                 DNS names and metadata
 *   register.tsx              the dialog for a new service
 */
import { useCommands } from "../base/commands.ts";
import { atHome, route } from "../base/router.ts";
import { figure } from "../base/words.ts";
import { Absent, WithCatalog } from "../catalog/detail.tsx";
import { NameCell, Pips, Pulse, StateCell, Tags } from "../catalog/health.tsx";
import { Listing } from "../catalog/listing.tsx";
import { answers, type Catalog, type Service } from "../catalog/model.ts";
import { usePast } from "../catalog/past.ts";
import { t as common } from "../catalog/words.ts";
import { CommandButton, openDialog } from "../parts/parts.ts";
import { RegisterDialog } from "./register.tsx";
import { ServicePage } from "./service.tsx";
import { t } from "./words.ts";

export function Page() {
  const [name] = route.value.rest;
  const draw = (catalog: Catalog) => {
    if (!name) return <Services catalog={catalog} />;
    const service = catalog.services.find((service) => service.name === name);
    return service ? (
      <ServicePage key={name} service={service} catalog={catalog} />
    ) : (
      <Absent kind="service" name={name} among={catalog.services} />
    );
  };
  return <WithCatalog>{draw}</WithCatalog>;
}

function Services({ catalog }: { catalog: Catalog }) {
  const past = usePast(catalog);
  const register = { label: t.registerService, icon: "plus", writes: true, run: () => openDialog(<RegisterDialog />) };
  useCommands(atHome.value ? [register] : []);
  const columns = [
    { label: common.service, sort: "name" },
    { label: common.health, sort: "health" },
    { label: common.instances, sort: "instances", span: 2 },
    ...(past ? [{ label: common.lastDay, class: "roomy" }] : []),
    { label: t.tags, class: "roomy" },
  ];
  const cells = (service: Service) => {
    const [answering, all] = [service.instances.filter(answers).length, service.instances.length];
    return (
      <>
        <NameCell subject={service} />
        <StateCell subject={service} />
        <td class="fit num no-phone dim count">
          {answering < all && (
            <>
              <b class="medium">{figure(answering)}</b> /{" "}
            </>
          )}
          {figure(all)}
        </td>
        <td class="fit">
          <Pips service={service} />
        </td>
        {past && (
          <td class="fit roomy">
            <Pulse subject={service} past={past} />
          </td>
        )}
        <td class="roomy tags">
          <Tags tags={service.tags} />
        </td>
      </>
    );
  };
  return (
    <Listing kind="service" all={catalog.services} search={t.search} columns={columns} cells={cells}>
      {atHome.value && (
        <CommandButton class="no-phone" command={register}>
          {t.register}
        </CommandButton>
      )}
    </Listing>
  );
}
