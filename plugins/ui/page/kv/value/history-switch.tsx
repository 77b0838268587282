import { request } from "../../base/api.ts";
import { useLive } from "../../base/live.ts";
import { datacenter } from "../../base/router.ts";
import { visible } from "../../base/words.ts";
import { Button, closeDialog, confirm } from "../../parts/parts.ts";
import { parentOf } from "../store/pairs.ts";
import { t } from "./words.ts";

interface Rule {
  readonly Prefix: string;
  readonly Enabled: boolean;
}

const rulesPath = "operator/kv-history";

/** Switches the history of a key's folder. A user who may not read the setting sees nothing. */
export function HistorySwitch({ path }: { path: string }) {
  const rules = useLive<readonly Rule[]>(rulesPath).data;
  if (!rules) return null;
  // The rules are sorted, so the last match is the longest.
  const rule = rules.findLast(({ Prefix }) => path.startsWith(Prefix));
  const isOn = rule?.Enabled === true;
  const folder = parentOf(path) || path;
  const prefix = rule && rule.Prefix.length > folder.length ? rule.Prefix : folder;
  const name = `${visible(prefix)}*`;
  const query = { dc: datacenter.value, prefix };
  const askToPurge = () =>
    confirm({
      icon: "trash",
      title: t.historyOff(name),
      body: t.historyPurges,
      deed: t.purge,
      run: () => request("DELETE", rulesPath, { query }).then(closeDialog),
    });
  return (
    <div class="pad">
      {!isOn && <p class="small faint">{t.historyIsOff}</p>}
      <Button class="tiny wraps" writes onClick={isOn ? askToPurge : () => request("PUT", rulesPath, { query })}>
        {isOn ? t.historyOff(name) : t.historyOn(name)}
      </Button>
    </div>
  );
}
