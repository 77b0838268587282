/** The summary and the remedy of a warning in the user's language. Agents send them in English. */
import { effect, signal } from "@preact/signals";
import { markInvisible } from "../base/messages.ts";
import { settings } from "../base/settings.ts";
import type { WarningTranslation } from "./warnings-zh.ts";

const chinese = signal<ReadonlyMap<string, WarningTranslation> | undefined>(undefined);

// The translations are a large file that most users never need. Without it, the texts stay English.
effect(() => {
  if (settings.language.value !== "zh") return;
  import("./warnings-zh.ts").then(
    ({ translations }) => {
      chinese.value = new Map(Object.entries(translations));
    },
    () => {},
  );
});

interface WarningTexts {
  readonly summary: string;
  readonly remedy: string;
}

/** The warnings of a user's plugin and of a later release have no translation. */
export function translateWarning(warning: WarningTexts & { readonly code: string }): WarningTexts & { readonly lang: string } {
  const translation = settings.language.value === "zh" ? chinese.value?.get(warning.code) : undefined;
  if (translation !== undefined) return { summary: translation.summary, remedy: translation.remedy, lang: "zh-CN" };
  return { summary: markInvisible(warning.summary), remedy: markInvisible(warning.remedy), lang: "en" };
}
