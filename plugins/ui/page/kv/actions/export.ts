import { download } from "../../base/download.ts";
import { displayName } from "../../base/messages.ts";
import { datacenter } from "../../base/router.ts";
import { notify } from "../../parts/parts.ts";
import { formatExportJson } from "../store/export-file.ts";
import { nameOf } from "../store/pairs.ts";
import { readEntries } from "../store/store.ts";
import { t } from "./messages.ts";

export async function exportKeys(path: string): Promise<void> {
  const entries = await readEntries(path);
  download(`${nameOf(path) || datacenter.value}.export.json`, formatExportJson(entries));
  notify({ text: t.exported(entries.length, displayName(path) || datacenter.value) });
}
