import { useState } from "preact/hooks";
import { Field } from "../access/fields.tsx";
import { self } from "../base/agent.ts";
import { request, requestJson } from "../base/api.ts";
import { useLive } from "../base/live.ts";
import { displayName } from "../base/messages.ts";
import { datacenter, href, isLocalDatacenter, navigate, route } from "../base/router.ts";
import { Card, type Property, PropertyList } from "../catalog/detail.tsx";
import { aggregateHealth, type Check, compareNames, hostPortOf, type ServiceRecord } from "../catalog/model.ts";
import { Button, Empty, HealthIcon, LoadingOrError, NoPermission, notify } from "../parts/parts.ts";
import { useDenied } from "../sign-in/access.ts";
import { editableJsonOf, exampleQuery, type Fields, hiddenToken, type PreparedQuery, withStoredToken } from "./documents.ts";
import { DocumentEditor, type SaveResult } from "./editor.tsx";
import { DocumentHead, List, ListHead } from "./frame.tsx";
import { t } from "./messages.ts";

const readRule = 'query_prefix "" { policy = "read" }';
const pageOf = (id: string): string => href(["config", "queries", id]);
const pathOf = (id: string): string => `query/${encodeURIComponent(id)}`;
const isTemplate = ({ Template }: PreparedQuery): boolean => Boolean(Template?.Type);
const titleOf = (query: PreparedQuery): string => (isTemplate(query) ? `${query.Name}*` : query.Name || query.ID);

export function Queries() {
  const live = useLive<PreparedQuery[]>("query");
  const partial = useDenied("query") || live.filtered === true;
  if (route.value.query.has("new")) return <NewQuery />;
  const content = () => {
    if (live.data === null || live.error?.status === 501) return <Empty icon="config" title={t.unavailable.queries} />;
    if (live.data === undefined) return <LoadingOrError live={live} things={t.things.queries} rule={readRule} />;
    const rows = live.data.map((query) => {
      const notes = [isTemplate(query) && t.template, query.Session && t.withSession, query.Token && t.withToken];
      return {
        address: pageOf(query.ID),
        texts: [titleOf(query), query.Service.Service, notes.filter(Boolean).join(", ")] as const,
      };
    });
    if (rows.length > 0)
      return <List tab="queries" rows={rows.sort((a, b) => compareNames(a.texts[0], b.texts[0]))} partial={partial} />;
    if (partial) return <NoPermission isEmptyList things={t.things.queries} rule={readRule} />;
    return (
      <Empty icon="config" title={t.none.queries}>
        <p class="dim">{t.purpose.queries}</p>
      </Empty>
    );
  };
  return (
    <>
      <ListHead tab="queries" creates={Boolean(live.data)} />
      {content()}
    </>
  );
}

function NewQuery() {
  const save = async (body: Fields): Promise<SaveResult> => {
    const { ID } = await requestJson<{ ID: string }>("POST", "query", { body });
    navigate(pageOf(ID), { replace: true });
    notify({ text: t.created });
    return { kind: "saved", stored: editableJsonOf(await readCurrent(ID)), id: pathOf(ID) };
  };
  return (
    <>
      <DocumentHead tab="queries" title={t.create.queries} />
      <div class="cols two config">
        <DocumentEditor
          id="new query"
          text={editableJsonOf(exampleQuery)}
          save={save}
          cancel={() => navigate(href(["config", "queries"]))}
        />
        <p class="dim">
          {t.purpose.queries} {t.example}
        </p>
      </div>
    </>
  );
}

/** The API has no check-and-set for queries, so the page compares just before it writes. */
async function readCurrent(id: string): Promise<PreparedQuery> {
  const response = await request("GET", pathOf(id), { accept: [404] });
  if (!response.ok) throw new Error(t.deletedMeanwhile);
  return (await response.json())[0];
}

export function QueryPage({ id }: { id: string }) {
  const live = useLive<PreparedQuery[]>(pathOf(id));
  const query = live.data?.[0];
  const text = query && editableJsonOf(query);
  const title = displayName(query ? titleOf(query) : id);
  const save = async (fields: Fields, base: string): Promise<SaveResult> => {
    // The user may choose another datacenter while the read is under way.
    const dc = datacenter.value;
    const current = await readCurrent(id);
    if (editableJsonOf(current) !== base) return { kind: "conflict", stored: editableJsonOf(current) };
    const body = withStoredToken(fields, current);
    if (body === undefined) throw new Error(t.tokenHidden);
    await requestJson("PUT", pathOf(id), { query: { dc }, body: { ...body, ID: id } });
    const stored = await readCurrent(id);
    notify({ text: t.saved(displayName(titleOf(stored))) });
    return { kind: "saved", stored: editableJsonOf(stored) };
  };
  const run = async () => {
    if (editableJsonOf(await readCurrent(id)) !== text) throw new Error(t.changedMeanwhile);
    await requestJson("DELETE", pathOf(id));
  };
  return (
    <>
      <DocumentHead tab="queries" title={title} deletion={query && { id: pathOf(id), warning: t.queryLoss, run }} />
      <div class="cols two config">
        <DocumentEditor id={pathOf(id)} text={text} save={save}>
          {live.data === null ? (
            <Empty icon="search" title={t.gone.queries} />
          ) : (
            <LoadingOrError live={live} things={t.things.queries} rule={readRule} />
          )}
        </DocumentEditor>
        {query && (
          <div class="stack">
            <Execution key={text} query={query} />
            <About query={query} />
          </div>
        )}
      </div>
    </>
  );
}

function About({ query }: { query: PreparedQuery }) {
  const { ID, Name, Token } = query;
  const domain = self.value?.DebugConfig?.DNSDomain?.replace(/\.$/, "") ?? "consul";
  const dnsName = [
    isTemplate(query) ? `${Name}*` : Name || ID,
    "query",
    ...(isLocalDatacenter.value ? [] : [datacenter.value]),
    domain,
  ];
  const facts: Property[] = [
    ["ID", <code key="id">{ID}</code>],
    ["DNS", <code key="dns">{displayName(dnsName.join("."))}</code>],
    [t.token, Token === "" ? t.noToken : Token === hiddenToken ? t.tokenHidden : t.tokenKept],
  ];
  return (
    <Card title={t.about}>
      <PropertyList facts={facts} />
    </Card>
  );
}

interface Result {
  readonly Service: string;
  readonly Datacenter: string;
  readonly Failovers: number;
  readonly Nodes:
    | readonly {
        readonly Node: { Node: string; Address: string };
        readonly Service: ServiceRecord;
        readonly Checks: Check[] | null;
      }[]
    | null;
}

const instancesMax = 50;

function Execution({ query }: { query: PreparedQuery }) {
  const [name, setName] = useState(query.Name);
  const [result, setResult] = useState<Result>();
  const execute = async () => {
    setResult(undefined);
    // A template must be executed by a name that matches it, not by its ID.
    setResult(await requestJson<Result>("GET", `${pathOf(isTemplate(query) ? name : query.ID)}/execute`));
  };
  const isInvalid = isTemplate(query) && (name === "" || !name.toLowerCase().startsWith(query.Name.toLowerCase()));
  const instances = result?.Nodes ?? [];
  return (
    <Card title={t.result}>
      <form class="pad stack">
        {isTemplate(query) && <Field label={t.lookupName} value={name} onInput={setName} />}
        <p>
          <Button icon="play" submits off={isInvalid ? t.needsPrefix(displayName(query.Name)) : undefined} onClick={execute}>
            {t.execute}
          </Button>
        </p>
      </form>
      <div class="pad stack found-instances" role="status">
        {result && (
          <p>
            {t.found(instances.length, displayName(result.Service), displayName(result.Datacenter))}{" "}
            {result.Failovers > 0 && t.failovers(result.Failovers)} {instances.length > instancesMax && t.firstOnly(instancesMax)}
          </p>
        )}
        {instances.slice(0, instancesMax).map(({ Node, Service, Checks }, at) => (
          <div key={at} class="row">
            <HealthIcon health={aggregateHealth(Checks ?? [])} spoken />
            <a class="link cut grow" href={href(["services", Service.Service, Node.Node, Service.ID], {}, result?.Datacenter)}>
              {displayName(Node.Node)}
            </a>
            <code class="cut dim">{displayName(hostPortOf({ address: Service.Address || Node.Address, record: Service }))}</code>
          </div>
        ))}
      </div>
    </Card>
  );
}
