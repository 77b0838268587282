/**
 * The page Intentions. One intention is at SOURCE/DESTINATION, also before it exists.
 *
 *   model.ts      the API's shapes, and which intention decides
 *   store.ts      reading and writing, by ID or in a config entry
 *   editor.tsx    creates, changes and deletes one
 *   check.tsx     "may A call B, and why"
 *   topology.tsx  the tab of a service that shows its upstreams and downstreams
 */
import { useMemo } from "preact/hooks";
import { useCommands } from "../base/commands.ts";
import { type LiveResult, useLive } from "../base/live.ts";
import { displayName, formatCount } from "../base/messages.ts";
import { href, navigate, route, setQuery } from "../base/router.ts";
import { CommandButton, Empty, Icon, LoadingOrError, NoMatch, NoPermission, SearchField, Table } from "../parts/parts.ts";
import { useDenied } from "../sign-in/access.ts";
import { Check } from "./check.tsx";
import { deleteCommand, Editor } from "./editor.tsx";
import { IntentionActionBadge, intentionEndText, ServiceDatalist } from "./marks.tsx";
import { t } from "./messages.ts";
import { effectOf, type Intention, isSamePair, parseConsulUiSlug, peerOf, wildcardPair } from "./model.ts";
import { intentionHref, intentionReadAclRule, useCheck } from "./store.ts";

export function Page() {
  const live = useLive<Intention[]>("connect/intentions");
  const [first, second] = route.value.rest;
  const all = live.data;
  const content = () => {
    // An agent without the plugin answers 404 or 501, and Consul without Connect 500.
    if (all === null || live.error?.status === 501 || /Connect must be enabled/.test(live.error?.message ?? ""))
      return <Empty icon="intentions" title={t.unavailable} />;
    if (all === undefined) return <LoadingOrError live={live} things={t.things} rule={intentionReadAclRule()} />;
    return first ? <Empty icon="search" title={t.gone} /> : <Overview all={all} live={live} />;
  };
  if (first === "create" && !second) return <Editor key="" named={undefined} peer="" />;
  const byId = first && all?.find(({ ID }) => ID === first);
  const named = second
    ? { SourceName: first as string, DestinationName: second, peer: route.value.query.get("peer") ?? "" }
    : byId
      ? { ...byId, peer: peerOf(byId) }
      : parseConsulUiSlug(first ?? "");
  if (named) return <Editor key={intentionHref(named, named.peer)} named={named} peer={named.peer} />;
  return (
    <>
      <Head count={all?.length} />
      {content()}
    </>
  );
}

function Head({ count }: { count: number | undefined }) {
  const create = { label: t.create, icon: "plus", key: "n", writes: true, run: () => navigate(href(["intentions", "create"])) };
  useCommands(count === undefined ? [] : [create]);
  return (
    <div class="head">
      <h1>{t.title}</h1>
      <span class="faint grow">{count ? formatCount(count) : ""}</span>
      {count !== undefined && <CommandButton command={create}>{t.create}</CommandButton>}
    </div>
  );
}

function Overview({ all, live }: { all: readonly Intention[]; live: LiveResult<unknown> }) {
  // Consul 1.8 does not say that it has filtered a list.
  const partial = useDenied("intention") || live.filtered;
  const catchAll = all.find((one) => isSamePair(one, wildcardPair) && peerOf(one) === "");
  const fallback = useCheck(wildcardPair).data;
  const empty = partial ? (
    <NoPermission isEmptyList things={t.things} rule={intentionReadAclRule()} />
  ) : (
    <Empty icon="intentions" title={t.none}>
      <p class="dim">{t.purpose}</p>
    </Empty>
  );
  return (
    <div class="cols two intentions">
      <div class="stack">
        {all.length === 0 ? empty : <List all={all} />}
        <p class="small dim">
          {all.length > 0 && t.order} {fallback && !catchAll && t.otherwise[fallback]} {partial && all.length > 0 && t.partial}
        </p>
      </div>
      <Check />
      <ServiceDatalist />
    </div>
  );
}

const textOf = (one: Intention): string =>
  [one.SourceName, peerOf(one), one.DestinationName, effectOf(one), t.actions[effectOf(one)], one.Description]
    .join(" ")
    .toLowerCase();

/** Keeps the agent's order, which is that of precedence. */
function List({ all }: { all: readonly Intention[] }) {
  const search = route.value.query.get("q") ?? "";
  const rows = useMemo(() => {
    const wanted = search.toLowerCase().split(" ");
    return all.filter((one) => wanted.every((word) => textOf(one).includes(word)));
  }, [all, search]);
  const columns = [
    { label: t.source },
    { label: t.destination },
    { label: t.action },
    { label: t.description, class: "optional-1" },
    { label: t.precedence, class: "num optional-2" },
  ];
  return (
    <>
      <div class="row">
        <SearchField label={t.search} value={search} onInput={(q) => setQuery({ q })} />
      </div>
      {rows.length === 0 ? (
        <NoMatch title={t.noMatch(displayName(search))} />
      ) : (
        <section class="card">
          <Table
            label={t.title}
            columns={columns}
            rows={rows}
            keyOf={(one) => one.ID || intentionHref(one, peerOf(one))}
            cells={cells}
            commands={(one) => [deleteCommand(one)]}
          />
        </section>
      )}
    </>
  );
}

function cells(one: Intention) {
  return (
    <>
      <td class="max">
        <a class="name" href={intentionHref(one, peerOf(one))}>
          <span class="cut">{intentionEndText(one.SourceName, peerOf(one))}</span>
        </a>
      </td>
      <td class="max under">
        <span class="name">
          <Icon name="arrow" />
          <span class="cut">{intentionEndText(one.DestinationName)}</span>
        </span>
      </td>
      <td class="fit">
        <IntentionActionBadge effect={effectOf(one)} />
      </td>
      <td class="max dim no-phone described optional-1">
        <div class="cut">{displayName(one.Description ?? "")}</div>
      </td>
      <td class="fit num dim no-phone optional-2">{one.Precedence}</td>
    </>
  );
}
