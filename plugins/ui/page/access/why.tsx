import { useState } from "preact/hooks";
import { useLive } from "../base/live.ts";
import { Button, copyText, Empty, Failure, HealthIcon } from "../parts/parts.ts";
import { Card, Field, Select } from "./fields.tsx";
import { t } from "./messages.ts";

interface Explanation {
  readonly Allow: boolean;
  readonly Rule: string;
  readonly Sources: readonly { Kind: string; Name: string; Role: string }[];
  readonly WouldAllow: string;
  readonly Notes: readonly string[];
}

const named = ["key", "service", "node", "session", "agent", "event", "query"];
const resources = [...named, "acl", "keyring", "mesh", "operator"];
const every = 10_000;
const optionsOf = (words: readonly string[]) => words.map((word) => [word, word] as const);

/** Without `accessor` it is about the user's token, and needs no permissions. */
export function AccessExplainer({ accessor }: { accessor?: string }) {
  const { data, error } = useLive<{ Rules: string; Notes: readonly string[] }>("acl/suggest", { query: { accessor }, every });
  if (data === null) return accessor ? null : <Empty icon="access" title={t.cannotExplain} />;
  if (data === undefined) return error ? <Failure error={error} /> : null;
  return (
    <div class="stack">
      <ExplainForm accessor={accessor} />
      <Card title={t.denied}>
        {data.Rules ? <Remedy rules={data.Rules} /> : <p class="faint">{t.none}</p>}
        <Notes notes={data.Notes} />
      </Card>
    </div>
  );
}

function ExplainForm({ accessor }: { accessor: string | undefined }) {
  const [draft, setDraft] = useState({ access: "read", resource: "key", segment: "" });
  const [submitted, setSubmitted] = useState<typeof draft>();
  const hasName = named.includes(draft.resource);
  const query = { ...draft, segment: hasName && draft.segment, accessor };
  const { data, error } = useLive<Explanation>(submitted === draft ? "acl/explain" : undefined, { query, every });
  const bound = (field: keyof typeof draft) => ({
    value: draft[field],
    onInput: (value: string) => setDraft({ ...draft, [field]: value }),
  });
  return (
    <Card title={t.mayIt}>
      <form class="row wrap">
        <Select label={t.action} options={optionsOf(["read", "write"])} {...bound("access")} />
        <Select label={t.resource} options={optionsOf(resources)} {...bound("resource")} />
        {hasName && <Field label={t.name} {...bound("segment")} />}
        <Button submits onClick={() => setSubmitted(draft)}>
          {t.explain}
        </Button>
      </form>
      <div class="stack" role="status">
        {error ? <Failure error={error} /> : data && <ExplainResult {...data} />}
      </div>
    </Card>
  );
}

function ExplainResult({ Allow, Rule, Sources, WouldAllow, Notes: notes }: Explanation) {
  const origins = Sources.map(({ Name, Role }) => (Role ? `${Role} › ${Name}` : Name)).join(", ");
  return (
    <>
      <p>
        <HealthIcon health={Allow ? "ok" : "crit"} /> <b>{Allow ? t.yes : t.no}</b> {Rule ? t.byRule(origins) : t.byDefault}
      </p>
      {Rule && <pre class="term">{Rule}</pre>}
      {WouldAllow && <Remedy rules={WouldAllow} />}
      <Notes notes={notes} />
    </>
  );
}

function Remedy({ rules }: { rules: string }) {
  return (
    <div>
      <div class="row">
        <span class="grow dim">{t.wouldAllow}</span>
        <Button class="icon tiny bare" icon="copy" label={t.copyRules} onClick={() => copyText(rules)} />
      </div>
      <pre class="term">{rules}</pre>
    </div>
  );
}

const Notes = ({ notes }: { notes: readonly string[] }) =>
  notes.length > 0 ? (
    <p class="small dim" lang="en">
      {notes.join(" ")}
    </p>
  ) : null;
