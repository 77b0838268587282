import { useState } from "preact/hooks";
import { settings } from "../base/settings.ts";
import { Button, closeDialog, Dialog, openDialog } from "../parts/parts.ts";
import { expandLinkTemplate } from "../services/link-address.ts";
import { t } from "./messages.ts";

const { links } = settings;

export function ServiceLinksEditor() {
  return (
    <div class="stack links">
      {links.value.map((link) => (
        <div key={link} class="field">
          <b class="cut">{link.name}</b>
          <span class="mono cut grow">{link.url}</span>
          <Button
            class="icon tiny bare"
            icon="x"
            label={`${t.remove} ${link.name}`}
            onClick={() => (links.value = links.value.filter((other) => other !== link))}
          />
        </div>
      ))}
      <div>
        <Button icon="plus" onClick={() => openDialog(<NewLink />)}>
          {t.addLink}
        </Button>
      </div>
    </div>
  );
}

function NewLink() {
  const [link, setLink] = useState({ name: "", url: "" });
  const isComplete = link.name !== "" && expandLinkTemplate(link.url, { service: "web", datacenter: "dc1" }) !== undefined;
  const add = () => {
    links.value = [...links.value, link];
    closeDialog();
  };
  return (
    <Dialog icon="out" title={t.addLink}>
      {(["name", "url"] as const).map((field) => (
        <label key={field}>
          <span class="small dim">{t.linkFields[field]}</span>
          <span class="field">
            <input spellcheck={false} onInput={(event) => setLink({ ...link, [field]: event.currentTarget.value.trim() })} />
          </span>
        </label>
      ))}
      <p class="small dim">
        {t.linkRule} {t.placeholders}
      </p>
      <div class="row">
        <Button class="main" submits off={isComplete ? undefined : t.linkRule} onClick={add}>
          {t.add}
        </Button>
        <Button onClick={closeDialog}>{t.cancel}</Button>
      </div>
    </Dialog>
  );
}
