import { useState } from "preact/hooks";
import { requestJson } from "../base/api.ts";
import { navigate } from "../base/router.ts";
import { settings } from "../base/settings.ts";
import { Button, notify } from "../parts/parts.ts";
import { useDenied } from "../sign-in/access.ts";
import { Card, Field, Select } from "./fields.tsx";
import { t } from "./messages.ts";
import { type AclRecord, isBuiltIn, type Kind, keyOf, recordApiPath, recordHref, titleOf } from "./records.ts";
import { GrantsEditor, type RecordEditorProps } from "./sources.tsx";

/**
 * Holds only the user's changes, so that the other fields keep showing the agent's latest values.
 */
export function Editor({ kind, saved }: { kind: Exclude<Kind, "auth-methods">; saved: AclRecord }) {
  const [draft, setDraft] = useState<{ base: AclRecord; changes: AclRecord }>();
  const mayNotWrite = useDenied("acl", "write");
  const id = keyOf(saved);
  const record = { ...saved, ...draft?.changes };
  const change = (more: AclRecord) => setDraft({ base: draft?.base ?? saved, changes: { ...draft?.changes, ...more } });
  const save = async () => {
    // The API replaces a whole record, so an old copy would give revoked permissions back.
    const current = id ? await requestJson<AclRecord>("GET", recordApiPath(kind, id)) : {};
    const fields = Object.keys(draft?.changes ?? {}) as (keyof AclRecord)[];
    if (fields.some((field) => JSON.stringify(current[field]) !== JSON.stringify(draft?.base[field])))
      throw new Error(t.overtaken);
    const body = { ...current, ...draft?.changes };
    const stored = await requestJson<AclRecord>("PUT", recordApiPath(kind, id), {
      body: { ...body, Datacenters: body.Datacenters?.filter(Boolean) },
    });
    setDraft(undefined);
    navigate(recordHref(kind, stored), { replace: true });
    notify({ text: t.saved(titleOf(stored)) });
  };
  return (
    <Card title={id ? titleOf(saved) : t.fresh[kind]}>
      <fieldset class="stack" disabled={mayNotWrite || settings.readOnly.value}>
        {kind !== "tokens" && <Field label={t.name} value={record.Name} onInput={(Name) => change({ Name })} />}
        <Field label={t.description} value={record.Description} onInput={(Description) => change({ Description })} />
        {kind === "policies" ? (
          <Rules record={record} change={change} />
        ) : (
          <GrantsEditor record={record} change={change} hasRoles={kind === "tokens"} />
        )}
        {kind === "tokens" && !id && <Validity record={record} change={change} />}
      </fieldset>
      {mayNotWrite ? (
        <p class="dim">
          {t.readOnly} <code>acl = "write"</code>
        </p>
      ) : (
        <div class="row">
          <Button class="main" writes off={draft ? undefined : t.unchanged} onClick={save}>
            {t.save}
          </Button>
          {draft && <Button onClick={() => setDraft(undefined)}>{t.discard}</Button>}
        </div>
      )}
    </Card>
  );
}

function Rules({ record, change }: RecordEditorProps) {
  return (
    <>
      <label>
        <span class="small dim">{t.rules}</span>
        <textarea
          class="field mono"
          rows={14}
          spellcheck={false}
          readOnly={isBuiltIn(record)}
          placeholder='key_prefix "shop/" { policy = "write" }'
          value={record.Rules ?? ""}
          onInput={(event) => change({ Rules: event.currentTarget.value })}
        />
      </label>
      <Field
        label={t.datacenters}
        placeholder={t.everywhere}
        value={record.Datacenters?.join(" ")}
        onInput={(names) => change({ Datacenters: names.split(/[\s,，]+/) })}
      />
    </>
  );
}

/** These are fixed once a token exists. */
function Validity({ record, change }: RecordEditorProps) {
  return (
    <div class="row wrap">
      <Select
        label={t.datacenters}
        value={record.Local ? "local" : "all"}
        options={[
          ["all", t.everywhere],
          ["local", t.local],
        ]}
        onInput={(where) => change({ Local: where === "local" })}
      />
      <Field
        label={t.lifetime}
        placeholder={t.lifetimeHint}
        value={record.ExpirationTTL}
        onInput={(span) => change({ ExpirationTTL: span || undefined })}
      />
    </div>
  );
}
