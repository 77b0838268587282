/** The agent's plugins, each with its state and its last error. */
import { useLive } from "../base/live.ts";
import { displayName, markInvisible } from "../base/messages.ts";
import { Card } from "../catalog/detail.tsx";
import { HealthIcon, Time } from "../parts/parts.ts";
import { t } from "./messages.ts";

interface Plugin {
  readonly Name: string;
  readonly Version?: string;
  readonly State: "starting" | "running" | "failed" | "stopped" | "off";
  readonly Required: boolean;
  readonly Source: string;
  readonly ErrorCount: number;
  readonly LastError: { readonly Message: string; readonly Time: string } | null;
}

const pollInterval = 3000;

/** Shows nothing for HashiCorp's Consul, which responds with 404. */
export function Plugins() {
  const { data: plugins } = useLive<readonly Plugin[]>("agent/plugins", { every: pollInterval, query: { dc: undefined } });
  if (!plugins) return null;

  const needsRow = (plugin: Plugin) => plugin.Source !== "built-in" || healthOf(plugin) !== "ok";
  const builtInNames = plugins.filter((plugin) => !needsRow(plugin)).map(({ Name }) => displayName(Name));
  return (
    <Card title={t.plugins}>
      <ul class="plugins">
        {plugins.filter(needsRow).map((plugin) => (
          <PluginRow key={`${plugin.Source} ${plugin.Name}`} plugin={plugin} />
        ))}
        <li class="dim">{t.builtInPlugins(builtInNames)}</li>
      </ul>
    </Card>
  );
}

function PluginRow({ plugin }: { plugin: Plugin }) {
  const { Name, Version, State, Required, Source, ErrorCount, LastError } = plugin;
  const isModule = Source !== "built-in" && Source !== "program";
  return (
    <li>
      <div class="plugin-summary">
        <HealthIcon health={healthOf(plugin)} />
        <span class="medium">{displayName(Name)}</span>
        {Version && <span class="dim">{markInvisible(Version)}</span>}
        <span>{t.pluginStates[State]}</span>
        {Required && <span class="tag">{t.required}</span>}
        {Source !== Name && <span class="dim">{isModule ? markInvisible(Source) : t.pluginSources[Source]}</span>}
      </div>
      {LastError && (
        <div class="plugin-error">
          <div class="dim">
            {t.lastError(ErrorCount)} · <Time at={Date.parse(LastError.Time)} />
          </div>
          <div class="mono">{markInvisible(LastError.Message)}</div>
        </div>
      )}
    </li>
  );
}

function healthOf({ State, LastError }: Plugin): "ok" | "warn" | "crit" {
  if (State === "failed") return "crit";
  const isAsIntended = State === "running" || State === "off";
  return isAsIntended && !LastError ? "ok" : "warn";
}
