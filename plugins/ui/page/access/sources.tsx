import { useState } from "preact/hooks";
import { useLive } from "../base/live.ts";
import { displayName } from "../base/messages.ts";
import { datacenter } from "../base/router.ts";
import { Button } from "../parts/parts.ts";
import { Field, Select } from "./fields.tsx";
import { t } from "./messages.ts";
import { type AclRecord, type GrantField, grantsOf, keyOf, titleOf } from "./records.ts";

export interface RecordEditorProps {
  readonly record: AclRecord;
  readonly change: (fields: AclRecord) => void;
}

const addable = ["Policies", "Roles", "ServiceIdentities", "NodeIdentities"] as const;

export function GrantsEditor({ record, change, hasRoles }: RecordEditorProps & { hasRoles: boolean }) {
  const [list, setList] = useState<GrantField>("Policies");
  const add = (entry: object) => change({ [list]: [...(record[list] ?? []), entry] });
  const sources = grantsOf(record);
  return (
    <>
      <div>
        <span class="small dim">{t.permissionSources}</span>
        {sources.length === 0 && <p class="faint">{t.none}</p>}
        {sources.map(({ list, at, name, page }) => (
          <div key={list + at} class="row source">
            <span class="dim">{t.sources[list]}</span>
            <span class="grow whole">
              {page ? (
                <a class="link" href={page}>
                  {name}
                </a>
              ) : (
                displayName(name)
              )}
            </span>
            <Button
              class="icon tiny bare"
              icon="x"
              label={t.remove(name)}
              onClick={() => change({ [list]: record[list]?.toSpliced(at, 1) })}
            />
          </div>
        ))}
      </div>
      <div class="row wrap">
        <Select
          label={t.add}
          value={list}
          options={addable.filter((name) => hasRoles || name !== "Roles").map((name) => [name, t.sources[name]])}
          onInput={setList}
        />
        {list === "Policies" || list === "Roles" ? (
          <LinkChoice list={list} linked={record[list]?.map(keyOf) ?? []} add={add} />
        ) : (
          <Identity
            label={t.sources[list]}
            add={(name) =>
              add(list === "NodeIdentities" ? { NodeName: name, Datacenter: datacenter.value } : { ServiceName: name })
            }
          />
        )}
      </div>
    </>
  );
}

function LinkChoice({ list, linked, add }: { list: GrantField; linked: readonly string[]; add: (link: object) => void }) {
  const all = useLive<AclRecord[]>(`acl/${list.toLowerCase()}`, { query: { builtin: "true" } }).data ?? [];
  const others = all.filter((one) => !linked.includes(keyOf(one))).map((one) => [keyOf(one), titleOf(one)] as const);
  others.sort((a, b) => a[1].localeCompare(b[1]));
  return (
    <Select
      label={t.sources[list]}
      value=""
      options={[["", t.choose], ...others]}
      onInput={(ID) => add({ ID, Name: new Map(others).get(ID) })}
    />
  );
}

function Identity({ label, add }: { label: string; add: (name: string) => void }) {
  const [name, setName] = useState("");
  const submit = () => {
    if (name !== "") add(name);
    setName("");
  };
  return (
    <form class="row grow">
      <Field label={label} value={name} onInput={(typed) => setName(typed.trim())} />
      <Button submits onClick={submit}>
        {t.add}
      </Button>
    </form>
  );
}
