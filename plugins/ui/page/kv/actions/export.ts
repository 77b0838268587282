import { datacenter } from "../../base/router.ts";
import { visible } from "../../base/words.ts";
import { notify } from "../../parts/parts.ts";
import { writeExport } from "../store/export-file.ts";
import { nameOf } from "../store/pairs.ts";
import { readEntries } from "../store/store.ts";
import { t } from "./words.ts";

const downloadStartMax = 10_000;

export function download(name: string, content: string | Uint8Array): void {
  const href = URL.createObjectURL(new Blob([content as BlobPart], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), downloadStartMax);
}

export async function exportKeys(path: string): Promise<void> {
  const entries = await readEntries(path);
  download(`${nameOf(path) || datacenter.value}.export.json`, writeExport(entries));
  notify({ text: t.exported(entries.length, visible(path) || datacenter.value) });
}
