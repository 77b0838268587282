import { useRef } from "preact/hooks";
import { Select } from "../access/fields.tsx";
import { request, requestJson } from "../base/api.ts";
import { type LiveResult, useLive } from "../base/live.ts";
import { displayName, shellQuote } from "../base/messages.ts";
import { href, navigate, route, setQuery } from "../base/router.ts";
import { Card, PropertyList } from "../catalog/detail.tsx";
import { compareNames } from "../catalog/model.ts";
import { CopyableLine, Empty, Failure, Loading, LoadingOrError, NoPermission, notify } from "../parts/parts.ts";
import { useDenied } from "../sign-in/access.ts";
import { type Entry, editableJsonOf, examples, type Fields, fieldOf, kinds, nameOf } from "./documents.ts";
import { DocumentEditor, type SaveResult } from "./editor.tsx";
import { entryPath, isUnknownKind, primaryDatacenterQuery } from "./entry-api.ts";
import { DocumentHead, List, ListHead } from "./frame.tsx";
import { t } from "./messages.ts";

const pageOf = (kind: string, name: string): string => href(["config", "entries", kind, name]);
const readRule = 'service_prefix "" { policy = "read" }';
const listInterval = 10_000;

/**
 * The lists of the kinds that the agent knows. Consul documents no list of all kinds, and a browser
 * has too few connections to block on each, so the page polls.
 */
function useKinds(): ReadonlyMap<string, LiveResult<Entry[]>> {
  const unknown = useRef(new Set<string>()).current;
  const lists = kinds.map((kind) => {
    const live = useLive<Entry[]>(unknown.has(kind) ? undefined : `config/${kind}`, { every: listInterval });
    if (live.data === null || (live.error && isUnknownKind(live.error))) unknown.add(kind);
    return [kind, live] as const;
  });
  return new Map(lists.filter(([kind]) => !unknown.has(kind)));
}

function summaryOf(entry: Entry): string {
  const { Kind: _kind, Name: _name, ...fields } = JSON.parse(editableJsonOf(entry));
  return Object.entries(fields)
    .filter(([, value]) => value && JSON.stringify(value) !== "{}")
    .map(([name, value]) => {
      if (Array.isArray(value))
        return `${name}: ${
          value
            .map((one) => one?.Name ?? one?.Port ?? one?.Weight)
            .filter(Boolean)
            .join(", ") || value.length
        }`;
      return `${name}: ${typeof value === "object" ? Object.keys(value as object).join(", ") : value}`;
    })
    .join(" · ");
}

export function Entries() {
  const known = useKinds();
  const lists = [...known.values()];
  const partial = useDenied("service") || lists.some(({ filtered, error }) => filtered || error?.status === 403);
  if (route.value.query.has("new")) return <NewEntry known={[...known.keys()]} />;
  const failure = lists.find(({ error }) => error && error.status !== 403)?.error;
  const rows = lists
    .flatMap(({ data }) => (data ?? []).toSorted((a, b) => compareNames(nameOf(a), nameOf(b))))
    .map((entry) => ({
      address: pageOf(entry.Kind, nameOf(entry)),
      texts: [nameOf(entry), entry.Kind, summaryOf(entry)] as const,
    }));
  const content = () => {
    if (lists.length === 0) return <Empty icon="config" title={t.unavailable.entries} />;
    if (lists.some(({ data, error }) => !data && !error)) return <Loading />;
    if (rows.length > 0) return <List tab="entries" rows={rows} partial={partial} />;
    if (failure) return null;
    if (partial) return <NoPermission isEmptyList things={t.things.entries} rule={readRule} />;
    return (
      <Empty icon="config" title={t.none.entries}>
        <p class="dim">{t.purpose.entries}</p>
      </Empty>
    );
  };
  return (
    <>
      <ListHead tab="entries" creates={lists.length > 0} />
      <div class="stack">
        {failure && <Failure error={failure} />}
        {content()}
      </div>
    </>
  );
}

function identityOf(fields: Fields): { kind: string; name: string } {
  const kind = fieldOf(fields, "Kind");
  const name = kind === "mesh" ? kind : fieldOf(fields, "Name");
  if (typeof kind !== "string" || typeof name !== "string" || !kind || !name) throw new Error(t.needsIdentity);
  return { kind, name };
}

const put = (body: Fields, cas: number) =>
  requestJson<boolean>("PUT", "config", { query: { ...primaryDatacenterQuery(), cas }, body });

function NewEntry({ known }: { known: readonly string[] }) {
  const Kind = known.find((kind) => kind === route.value.query.get("kind")) ?? "service-defaults";
  const save = async (fields: Fields): Promise<SaveResult> => {
    const { kind, name } = identityOf(fields);
    if (!(await put(fields, 0))) throw new Error(t.exists(kind, displayName(name)));
    navigate(pageOf(kind, name), { replace: true });
    notify({ text: t.saved(displayName(name)) });
    const id = entryPath(kind, name);
    return { kind: "saved", stored: editableJsonOf(await readCurrent(id)), id };
  };
  const options = known.filter((kind) => kind in examples).map((kind) => [kind, kind] as const);
  return (
    <>
      <DocumentHead tab="entries" title={t.create.entries} />
      <div class="cols two config">
        <div class="stack">
          <Select label={t.kind} value={Kind} options={options} onInput={(kind) => setQuery({ new: "entry", kind })} />
          <DocumentEditor
            id={`new ${Kind}`}
            text={editableJsonOf({ Kind, ...examples[Kind] })}
            save={save}
            cancel={() => navigate(href(["config"]))}
          />
        </div>
        <p class="dim">
          {t.kinds[Kind]} {t.example}
        </p>
      </div>
    </>
  );
}

async function readCurrent(path: string): Promise<Entry> {
  const response = await request("GET", path, { query: primaryDatacenterQuery(), accept: [404] });
  if (!response.ok) throw new Error(t.deletedMeanwhile);
  return response.json();
}

export function EntryPage({ kind, name }: { kind: string; name: string }) {
  const path = entryPath(kind, name);
  const live = useLive<Entry>(path);
  const text = live.data ? editableJsonOf(live.data) : undefined;
  const save = async (fields: Fields, base: string): Promise<SaveResult> => {
    const current = await readCurrent(path);
    const typed = identityOf(fields);
    if (typed.kind !== current.Kind || typed.name !== nameOf(current)) throw new Error(t.fixedIdentity);
    const isSaved = editableJsonOf(current) === base && (await put(fields, current.ModifyIndex));
    if (isSaved) notify({ text: t.saved(displayName(name)) });
    return { kind: isSaved ? "saved" : "conflict", stored: editableJsonOf(await readCurrent(path)) };
  };
  const run = async () => {
    // Consul 1.8 ignores `cas` in a deletion, and our client agent refuses it if its servers run
    // Consul 1.8.
    const current = await readCurrent(path);
    const remove = (cas?: number) => requestJson("DELETE", path, { query: { ...primaryDatacenterQuery(), cas } });
    const done =
      editableJsonOf(current) === text &&
      (await remove(current.ModifyIndex).catch((error) => (error.status === 501 ? remove() : Promise.reject(error))));
    if (done === false) throw new Error(t.changedMeanwhile);
  };
  const warning = kind === "service-intentions" ? t.intentionsLoss : t.entryLoss;
  return (
    <>
      <DocumentHead
        tab="entries"
        title={displayName(name)}
        deletion={text === undefined ? undefined : { id: path, warning, run }}
      >
        <span class="tag">{displayName(kind)}</span>
      </DocumentHead>
      <div class="cols two config">
        <DocumentEditor id={path} text={text} save={save}>
          {live.data === null ? (
            <Empty icon="search" title={t.gone.entries} />
          ) : (
            <LoadingOrError live={live} things={displayName(name)} rule={readRule} />
          )}
        </DocumentEditor>
        {live.data && <About entry={live.data} />}
      </div>
    </>
  );
}

function About({ entry }: { entry: Entry }) {
  const name = nameOf(entry);
  const service = /^service-|-gateway$/.test(entry.Kind) && name !== "*" && (
    <a class="link" href={href(["services", name])}>
      {displayName(name)}
    </a>
  );
  return (
    <Card title={t.about}>
      <div class="pad stack">
        {t.kinds[entry.Kind] && <p class="dim">{t.kinds[entry.Kind]}</p>}
        {JSON.stringify(entry).includes('"LegacyID"') && <p>{t.hasIds}</p>}
        <CopyableLine long text={`consul config read -kind ${shellQuote(entry.Kind)} -name ${shellQuote(name)}`} />
      </div>
      <PropertyList
        facts={[
          [t.service, service],
          ["ModifyIndex", entry.ModifyIndex],
        ]}
      />
    </Card>
  );
}
