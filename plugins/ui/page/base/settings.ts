/** The user's choices. Assigning to a signal stores it. */
import { type Signal, signal } from "@preact/signals";

/** A signal that the browser keeps. A stored value that does not fit is ignored. */
function stored<Value>(
  name: string,
  initial: Value,
  fits: (value: Value) => boolean = (value) => typeof value === typeof initial,
  storage: "localStorage" | "sessionStorage" = "localStorage",
): Signal<Value> {
  const key = `proconsul.${name}`;
  const kept = signal(initial);
  tolerate(() => {
    const value = JSON.parse(window[storage].getItem(key) ?? "");
    if (fits(value)) kept.value = value;
  });
  kept.subscribe((value) =>
    tolerate(() => (value === initial ? window[storage].removeItem(key) : window[storage].setItem(key, JSON.stringify(value)))),
  );
  return kept;
}

function tolerate(access: () => void): void {
  try {
    access();
  } catch {
    // The storage is empty, corrupt, full or forbidden. The choice then lasts as long as the page.
  }
}

export const settings = {
  language: stored<"en" | "zh">("language", navigator.language.startsWith("zh") ? "zh" : "en", (v) => v === "en" || v === "zh"),
  theme: stored<"system" | "light" | "dark">("theme", "system"),
  live: stored("live", true),
  readOnly: stored("readOnly", false),
  singleKeys: stored("singleKeys", true),
  links: stored<readonly { readonly name: string; readonly url: string }[]>("links", [], (links) =>
    links.every(({ name, url }) => typeof name === "string" && typeof url === "string"),
  ),
  /** Lasts until the tab is closed. */
  token: stored<string>("token", "", undefined, "sessionStorage"),
};
