import { useState } from "preact/hooks";
import { self } from "../base/agent.ts";
import { call } from "../base/api.ts";
import { href, navigate } from "../base/router.ts";
import { visible } from "../base/words.ts";
import { isWebAddress } from "../catalog/detail.tsx";
import { t as common } from "../catalog/words.ts";
import { Button, closeDialog, Dialog } from "../parts/parts.ts";
import { t } from "./words.ts";

const blank = { name: "", address: "", port: "", tags: "", url: "" };
const portMax = 65_535;

async function register({ name, address, port, tags, url }: typeof blank): Promise<void> {
  if (!/^\d*$/.test(port) || Number(port) > portMax) throw new Error(t.badPort);
  if (url !== "" && !isWebAddress(url)) throw new Error(t.badUrl);
  // The agent would replace a service of the same ID silently.
  if (Object.hasOwn(await call<object>("GET", "agent/services"), name)) throw new Error(t.taken(name));
  const Checks = url === "" ? [] : [{ HTTP: url, Interval: "10s" }];
  await call("PUT", "agent/service/register", {
    body: { Name: name, Address: address, Port: Number(port), Tags: tags.match(/[^\s,，]+/g), Checks },
  });
  closeDialog();
  navigate(href(["services", name]));
}

export function RegisterDialog() {
  const [form, setForm] = useState(blank);
  const labels = { name: t.name, address: common.address, port: t.port, tags: t.tags, url: t.checkUrl };
  return (
    <Dialog title={t.registerService} icon="services">
      <p class="dim">{t.belongsTo(visible(self.value?.Config.NodeName ?? ""))}</p>
      {Object.entries(labels).map(([field, label]) => (
        <label key={field}>
          <span class="small dim">{label}</span>
          <span class="field">
            <input autocapitalize="off" onInput={(event) => setForm({ ...form, [field]: event.currentTarget.value.trim() })} />
          </span>
        </label>
      ))}
      <div class="row">
        <Button class="main" writes submits off={form.name === "" ? t.needsName : undefined} onClick={() => register(form)}>
          {t.register}
        </Button>
        <Button onClick={closeDialog}>{common.cancel}</Button>
      </div>
    </Dialog>
  );
}
