import { download } from "../../base/download.ts";
import { datacenter } from "../../base/router.ts";
import { visible } from "../../base/words.ts";
import { notify } from "../../parts/parts.ts";
import { writeExport } from "../store/export-file.ts";
import { nameOf } from "../store/pairs.ts";
import { readEntries } from "../store/store.ts";
import { t } from "./words.ts";

export async function exportKeys(path: string): Promise<void> {
  const entries = await readEntries(path);
  download(`${nameOf(path) || datacenter.value}.export.json`, writeExport(entries));
  notify({ text: t.exported(entries.length, visible(path) || datacenter.value) });
}
