/** The parts that the pages of one service and of one node share. */

import { type ComponentChildren, Fragment } from "preact";
import { closestMatch } from "../../../../core/base/text/closest-match.ts";
import { isTokenRejected, self } from "../base/agent.ts";
import { useCommands } from "../base/commands.ts";
import { perIdentity } from "../base/identity.ts";
import { useKeys } from "../base/keyboard.ts";
import { displayName } from "../base/messages.ts";
import { href, navigate, route } from "../base/router.ts";
import { pageNames } from "../base/titles.ts";
import { CommandButton, Empty, HealthIcon, Icon, LoadingOrError, Menu, NoPermission } from "../parts/parts.ts";
import { hrefOf, useCatalog } from "./catalog.ts";
import { t } from "./messages.ts";
import type { Catalog, Instance, Meta, Node, Service } from "./model.ts";
import { commandsOfPart, maintenanceCommand } from "./repairs.tsx";
import { useShownHealth } from "./warnings.ts";

type Listed = Node | Service;

const rule = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';

export const CatalogForbidden = () => <NoPermission things={t.things} rule={rule} />;

export function PartialCatalogNote({ catalog }: { catalog: Catalog }) {
  if (!catalog.isPartial) return null;
  return (
    <p class="row small dim partial">
      <Icon name="lock" />
      {t.partial}
    </p>
  );
}

/** Draws its children once the catalog is there. */
export function WithCatalog({ children }: { children: (catalog: Catalog) => ComponentChildren }) {
  const live = useCatalog();
  if (live.data?.nodes.length)
    return (
      <>
        <PartialCatalogNote catalog={live.data} />
        {children(live.data)}
      </>
    );
  // Every leader registers itself. So an empty catalog has never had one, or ACLs hide all of it.
  const hidden = live.data && (live.filtered || isTokenRejected.value || self.value?.DebugConfig?.ACLsEnabled);
  return (
    <>
      <h1 class="sr">{pageNames[route.value.page]}</h1>
      {hidden ? <CatalogForbidden /> : <LoadingOrError live={live} things={t.things} rule={rule} />}
    </>
  );
}

/** Each list as it was last searched and sorted. "[" and "]" step through it. */
export const lastListRows = perIdentity((): Record<Listed["kind"], readonly Listed[]> => ({ node: [], service: [] }));

export function DetailHead(props: {
  subject: Listed;
  among: readonly Listed[];
  /** The instances that a search shows, if it hides others. */
  found?: readonly Instance[] | undefined;
  children: ComponentChildren;
  last?: ComponentChildren;
}) {
  const { subject, among } = props;
  const list = href([`${subject.kind}s`]);
  const isIt = ({ name }: Listed) => name === subject.name;
  const step = (by: number) => () => {
    const listed = lastListRows()[subject.kind];
    const rows = listed.some(isIt) ? listed : among;
    const next = rows[rows.findIndex(isIt) + by];
    if (next) navigate(hrefOf(next));
  };
  const commands = commandsOfPart(subject, props.found ?? [subject]);
  const maintain = maintenanceCommand(props.found ?? [subject]);
  const shownHealth = useShownHealth();
  useCommands(commands);
  useKeys({ "[": step(-1), "]": step(1), Escape: () => navigate(list) });
  return (
    <>
      <div class="crumb">
        <a href={list}>{t.title[subject.kind]}</a>
        <Icon name="right" />
        <span class="cut">{displayName(subject.name)}</span>
      </div>
      <div class="head detail">
        <HealthIcon health={shownHealth(subject)} spoken />
        <h1>{displayName(subject.name)}</h1>
        {props.children}
        <CommandButton class="slim" command={maintain}>
          {maintain?.short}
        </CommandButton>
        {props.last}
        <Menu label={t.actions} commands={commands} />
      </div>
    </>
  );
}

export function DidYouMean({ typed, among }: { typed: string; among: readonly Listed[] }) {
  const name = closestMatch(
    typed,
    among.map(({ name }) => name),
  );
  const meant = among.find((one) => one.name === name);
  return meant ? (
    <p class="dim">
      {t.meant[0]}
      <a class="link" href={hrefOf(meant)}>
        {displayName(meant.name)}
      </a>
      {t.meant[1]}
    </p>
  ) : null;
}

export function NotInCatalog({ kind, name, catalog }: { kind: Listed["kind"]; name: string; catalog: Catalog }) {
  const title = catalog.isPartial ? t.unseen : t.absent;
  return (
    <>
      <h1 class="head">
        <a href={href([`${kind}s`])}>{t.title[kind]}</a>
      </h1>
      <Empty icon="search" title={title(kind, displayName(name))}>
        {!catalog.isPartial && <p class="dim">{t.appears}</p>}
        <DidYouMean typed={name} among={catalog[`${kind}s`]} />
      </Empty>
    </>
  );
}

/** `beside` follows the title in the card's head. */
export function Card({ title, beside, children }: { title: string; beside?: ComponentChildren; children: ComponentChildren }) {
  return (
    <section class="card">
      <header>
        <h2 class="cut">{title}</h2>
        {beside}
      </header>
      {children}
    </section>
  );
}

export type Property = readonly [name: string, value: ComponentChildren];

/** Leaves out facts without a value. */
export function PropertyList({ facts }: { facts: readonly Property[] }) {
  return (
    <dl class="kv pad">
      {facts.map(([name, value]) =>
        value ? (
          <Fragment key={name}>
            <dt class="cut brief" title={name}>
              {name}
            </dt>
            <dd>{value}</dd>
          </Fragment>
        ) : null,
      )}
    </dl>
  );
}

export const isWebAddress = (text: string): boolean => /^https?:\/\/\S+$/i.test(text);

export function metaProperties(meta: Meta): Property[] {
  return Object.entries(meta ?? {}).map(([name, value]) => [
    displayName(name),
    isWebAddress(value) ? (
      <a key={name} class="link" href={value} target="_blank" rel="noreferrer">
        {displayName(value.replace(/^https:\/\//, ""))}
      </a>
    ) : (
      displayName(value)
    ),
  ]);
}
