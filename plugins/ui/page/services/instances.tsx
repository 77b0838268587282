import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { useRowCommands } from "../base/commands.ts";
import { href, navigate, route, setQuery } from "../base/router.ts";
import { visible } from "../base/words.ts";
import { hrefOf } from "../catalog/catalog.ts";
import { Pulse, State } from "../catalog/health.tsx";
import { InstanceButtons, InstanceLabels, InstanceTable } from "../catalog/instances.tsx";
import { answers, endpointOf, gossipCheck, healthOf, type Instance, type Service, severity } from "../catalog/model.ts";
import type { Past } from "../catalog/past.ts";
import { commandsOf } from "../catalog/repairs.tsx";
import { leadingTokens, matcher } from "../catalog/search.ts";
import { t as common } from "../catalog/words.ts";
import { Mark, SearchField } from "../parts/parts.ts";
import { isTouched, useSteady, useStepping } from "../parts/steady.ts";
import { CheckCard } from "./check.tsx";
import { t } from "./words.ts";

/** More instances than this become a table with a search field. */
const rowsMax = 30;
/** The page asks the agents of this many failing instances about their runs. */
const askedMax = 3;
const checksMax = 50;

interface InstancesProps {
  readonly service: Service;
  /** The key of the instance that the address names. */
  readonly chosen: string | undefined;
  readonly past: Past | undefined;
}

export const Instances = (props: InstancesProps) =>
  props.service.instances.length > rowsMax ? <Many {...props} /> : <Few {...props} />;

function Few({ service, chosen, past }: InstancesProps) {
  const card = useRef<HTMLElement>(null);
  const { rows, sortAnew } = useSteady(
    service.instances,
    ({ key }) => key,
    () => isTouched(card.current),
  );
  useStepping(".inst .top a");
  return (
    <section class="card" ref={card} onPointerLeave={sortAnew}>
      {rows.map((instance, at) => (
        <Row key={instance.key} instance={instance} chosen={instance.key === chosen} asks={at < askedMax} past={past} />
      ))}
    </section>
  );
}

function Many({ service: { instances }, chosen, past }: InstancesProps) {
  const text = route.value.query.get("q") ?? "";
  const found = useMemo(() => instances.filter(matcher(text)), [instances, text]);
  const open = instances.find(({ key, health }) => (chosen === undefined ? health !== "ok" : key === chosen));
  return (
    <>
      {open && (
        <section class="card">
          <Row key={open.key} instance={open} chosen={open.key === chosen} asks past={past} />
        </section>
      )}
      <SearchField label={t.searchInstances} value={text} tokens={leadingTokens} onInput={(q) => setQuery({ q })} />
      <section class="card">
        {found.length > 0 ? (
          <InstanceTable instances={found} by="node" past={past} />
        ) : (
          <p class="pad dim">{t.noInstance(visible(text))}</p>
        )}
      </section>
    </>
  );
}

function Row({ instance, chosen, asks, past }: { instance: Instance; chosen: boolean; asks: boolean; past: Past | undefined }) {
  const { health, node, record } = instance;
  const element = useRef<HTMLDivElement>(null);
  const [focused, setFocused] = useState(false);
  useRowCommands(focused ? commandsOf(instance) : []);
  useLayoutEffect(() => void (chosen && element.current?.querySelector("a")?.focus()), [chosen]);
  const open = chosen || health !== "ok";
  const checks = instance.checks
    .filter((check) => check.CheckID !== gossipCheck || node.agent === "lost")
    .sort((a, b) => severity[healthOf(b)] - severity[healthOf(a)]);
  const toggle = (event: MouseEvent) => {
    if (event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    navigate(chosen ? href(["services", instance.name]) : hrefOf(instance), { replace: true });
  };
  return (
    <div
      ref={element}
      class={`inst ${health}`}
      data-open={open || undefined}
      onFocusIn={() => setFocused(true)}
      onFocusOut={() => setFocused(false)}
    >
      <div class="top">
        <Mark health={health} spoken />
        <div class="which">
          <a class="cut" href={hrefOf(instance)} aria-expanded={open} onClick={toggle}>
            <b>{visible(node.name)}</b> <span class="faint mono no-phone">{visible(endpointOf(instance))}</span>
          </a>
          <InstanceLabels instance={instance} />
        </div>
        <div class="small no-phone dim">{health === "ok" ? t.passingWith(checks.length) : <State subject={instance} />}</div>
        <div class="no-phone day-pulse">{past && <Pulse subject={instance} past={past} />}</div>
        <InstanceButtons instance={instance} />
      </div>
      <SidecarNote instance={instance} />
      {open &&
        checks
          .slice(0, checksMax)
          .map((check) => (
            <CheckCard key={check.CheckID} check={check} instance={instance} asks={asks || chosen} whole={chosen} />
          ))}
      {chosen && (
        <div class="check small dim">
          <p>
            <code>
              {visible(record.ID)} · {visible(endpointOf(instance))}
            </code>{" "}
            ·{" "}
            <a class="link" href={hrefOf(node)}>
              {t.openNode(visible(node.name))}
            </a>
          </p>
          {instance.sidecars.map((sidecar) => (
            <p key={sidecar.key}>
              {common.sidecar}{" "}
              <code>
                {visible(sidecar.record.ID)} · {visible(endpointOf(sidecar))}
              </code>
            </p>
          ))}
        </div>
      )}
    </div>
  );
}

/** Says nothing if the service itself is as bad: a sidecar's alias check then only repeats that. */
function SidecarNote({ instance }: { instance: Instance }) {
  if (instance.health === instance.ownHealth) return null;
  return (
    <p class="sidecar-note">
      {t.sidecarFails[instance.health]}
      {answers(instance) && t.dnsIgnores}
    </p>
  );
}
