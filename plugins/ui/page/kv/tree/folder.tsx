import { useMemo } from "preact/hooks";
import { useCommands } from "../../base/commands.ts";
import { Menu, Undos } from "../../parts/parts.ts";
import { pageCommands, pathCommands } from "../actions/actions.ts";
import { PathBar } from "../path-bar.tsx";
import { t } from "../words.ts";
import { RowList } from "./row-list.tsx";

export function Folder({ path, names }: { path: string; names: unknown }) {
  const view = useMemo(() => ({ root: path, open: [], search: "" }), [path, names]);
  const { importing, exporting } = pageCommands(path);
  const commands = path === "" ? [] : pathCommands(path);
  useCommands(commands);
  return (
    <div class="edit wide folder">
      <PathBar path={path}>
        <Menu class="btn icon tiny bare" label={t.more} commands={[importing, exporting, ...commands]} />
      </PathBar>
      <Undos />
      <RowList label={t.content} view={view} caption={(total) => total === 0 && <p class="pad dim">{t.emptyFolder}</p>} />
    </div>
  );
}
