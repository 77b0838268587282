import { settings } from "../base/settings.ts";
import { moveFocus } from "../parts/choice.tsx";
import { t } from "./words.ts";

export function Look() {
  return (
    <div class="pick" role="toolbar" aria-label={t.look} onKeyDown={moveFocus}>
      {(["system", "light", "dark"] as const).map((theme) => (
        <button
          key={theme}
          type="button"
          aria-pressed={settings.theme.value === theme}
          onClick={() => (settings.theme.value = theme)}
        >
          {theme !== "light" && <Miniature theme="dark" />}
          {theme !== "dark" && <Miniature theme="light" />}
          <span>{t.themes[theme]}</span>
        </button>
      ))}
    </div>
  );
}

function Miniature({ theme }: { theme: "light" | "dark" }) {
  return (
    <svg viewBox="0 0 148 84" data-theme={theme} aria-hidden="true">
      <rect x="10" y="14" width="24" height="4" rx="2" fill="var(--hem)" />
      <rect x="46" y="12" width="90" height="60" rx="5" fill="var(--card)" stroke="var(--line)" />
      <path d="M56 26h38" stroke="var(--ink)" stroke-width="5" />
      <path d="M10 28h18M10 36h22M10 44h16M56 40h66M56 50h58M56 60h62" stroke="var(--line)" stroke-width="4" />
    </svg>
  );
}
