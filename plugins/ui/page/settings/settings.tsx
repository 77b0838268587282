/**
 * The page Settings. It changes the signals of base/settings.ts, which the browser keeps.
 *
 *   look.tsx    light or dark
 *   token.tsx   the token, and its permissions in words
 *   links.tsx   the user's own links on services
 */
import type { Signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { ownVersion, self } from "../base/agent.ts";
import { settings } from "../base/settings.ts";
import { visible } from "../base/words.ts";
import { Choice } from "../parts/parts.ts";
import { Links } from "./links.tsx";
import { Look } from "./look.tsx";
import { Token } from "./token.tsx";
import { t } from "./words.ts";

export function Page() {
  const agent = self.value?.Config;
  return (
    <>
      <div class="head">
        <h1>{t.title}</h1>
      </div>
      <div class="settings">
        <Setting title={t.language}>
          <div>
            <Choice<"en" | "zh">
              label={t.language}
              value={settings.language.value}
              options={[
                ["en", <span lang="en">English</span>],
                ["zh", <span lang="zh-CN">简体中文</span>],
              ]}
              onChange={(language) => (settings.language.value = language)}
            />
          </div>
        </Setting>
        <Setting title={t.look}>
          <Look />
        </Setting>
        <Setting title={t.token} hint={t.tokenHint}>
          <Token />
        </Setting>
        <Switch {...t.live} state={settings.live} />
        <Switch {...t.readOnly} state={settings.readOnly} />
        <Setting title={t.links} hint={t.linksHint}>
          <Links />
        </Setting>
        <Switch {...t.singleKeys} state={settings.singleKeys} />
        <Setting title={t.about}>
          <p class="dim">
            {t.privacy} {agent && t.agent({ name: visible(agent.NodeName), version: ownVersion() })}
          </p>
        </Setting>
      </div>
    </>
  );
}

function Setting({ title, hint, children }: { title: string; hint?: string; children: ComponentChildren }) {
  return (
    <div class="form">
      <div>
        <h2>{title}</h2>
        {hint && <p>{hint}</p>}
      </div>
      {children}
    </div>
  );
}

function Switch({ state, effect, ...heading }: { title: string; hint?: string; effect: string; state: Signal<boolean> }) {
  const on = state.value;
  return (
    <Setting {...heading}>
      <label class="row">
        <button
          type="button"
          class={on ? "switch on" : "switch"}
          role="switch"
          aria-checked={on}
          aria-label={heading.title}
          onClick={() => (state.value = !on)}
        />
        <span class={on ? "" : "dim"}>{effect}</span>
      </label>
    </Setting>
  );
}
