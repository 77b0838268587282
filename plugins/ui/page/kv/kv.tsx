/**
 * The page Key/value: the tree on the left, and a folder or a key beside it. Imports point down:
 *
 *   tree/      the tree with its search, and the content of a folder
 *   value/     one key: reading, editing, conflict, history
 *   actions/   new, copy, move, delete, import, export
 *   worker/    holds all names, and searches
 *   store/     reads and writes; every write is a check-and-set
 *   text/      colours, mistakes, differences, merge
 */

import { useMemo } from "preact/hooks";
import { useCommands } from "../base/commands.ts";
import { useKeys } from "../base/keyboard.ts";
import type { LiveResult } from "../base/live.ts";
import { displayName, formatCount } from "../base/messages.ts";
import { navigate, route } from "../base/router.ts";
import { CommandButton, CopyableLine, Empty, LoadingOrError, Menu, NoPermission } from "../parts/parts.ts";
import { useDenied } from "../sign-in/access.ts";
import { pageCommands, pathCommands } from "./actions/actions.ts";
import { currentPath, keyHref, valueHref } from "./address.ts";
import { draftOf, keyDrafts } from "./drafts.ts";
import { t } from "./messages.ts";
import { PathBar } from "./path-bar.tsx";
import { isFolder, parentOf } from "./store/pairs.ts";
import { useEntry } from "./store/store.ts";
import { RowList } from "./tree/row-list.tsx";
import { Tree } from "./tree/tree.tsx";
import { Value } from "./value/value.tsx";
import { useSyncKeyNames } from "./worker/names.ts";

const rule = 'key_prefix "" { policy = "read" }';

export function Page() {
  const path = currentPath();
  const showsFolder = isFolder(path) && !route.value.query.has("value");
  const names = useSyncKeyNames();
  const { importing, exporting, creating } = pageCommands(isFolder(path) ? path : parentOf(path));
  useCommands([creating, importing, exporting]);
  useKeys({ Escape: () => path !== "" && !draftOf(path) && !route.value.query.has("q") && navigate(keyHref(parentOf(path))) });
  return (
    <>
      <div class="head">
        <h1>{t.title}</h1>
        {names.data && <span class="faint">{formatCount(names.data.count)}</span>}
        <span class="grow" />
        <CommandButton class="no-phone" command={importing}>
          {t.import}
        </CommandButton>
        <CommandButton class="no-phone" command={exporting}>
          {t.export}
        </CommandButton>
        <CommandButton class="main" command={creating}>
          {t.newKey}
        </CommandButton>
      </div>
      {names.data?.count || !showsFolder ? (
        <section class="card split">
          <Tree path={path} names={names.data} />
          {showsFolder ? <Folder key={path} path={path} names={names} /> : <Value key={path} path={path} />}
        </section>
      ) : names.data === undefined ? (
        <LoadingOrError live={names} things={t.keys} rule={rule} />
      ) : (
        <>
          <UnsavedKeys folder="" />
          <NoKeys />
        </>
      )}
    </>
  );
}

function NoKeys() {
  const denied = useDenied("key");
  if (denied === undefined) return null;
  if (denied) return <NoPermission isEmptyList things={t.keys} rule={rule} />;
  return (
    <Empty icon="kv" title={t.noKeys}>
      <p class="dim">{t.purpose}</p>
      <CopyableLine text="consul kv put hello world" />
      <p class="only-phone">
        <CommandButton command={pageCommands("").importing}>{t.import}</CommandButton>
      </p>
    </Empty>
  );
}

function Folder({ path, names }: { path: string; names: LiveResult<unknown> }) {
  const view = useMemo(() => ({ root: path, open: [], search: "" }), [path, names.data]);
  const { importing, exporting } = pageCommands(path);
  const commands = path === "" ? [] : pathCommands(path);
  useCommands(commands);
  return (
    <div class="edit wide folder">
      <PathBar path={path}>
        <Menu class="btn icon tiny bare" label={t.more} commands={[importing, exporting, ...commands]} />
      </PathBar>
      {path !== "" && <OwnValue folder={path} />}
      <UnsavedKeys folder={path} />
      {names.filtered && <p class="folder-note small dim">{t.partial}</p>}
      <RowList
        label={t.content}
        view={view}
        caption={(total) => total === 0 && <p class="pad dim">{names.filtered ? t.noReadableKeys : t.emptyFolder}</p>}
      />
    </div>
  );
}

/** A key that ends in a slash usually only marks an empty folder, but it can hold data. */
function OwnValue({ folder }: { folder: string }) {
  const entry = useEntry(folder).data;
  if (!entry || (!entry.Value && entry.Flags === "0")) return null;
  return (
    <p class="folder-note small">
      <a class="link" href={valueHref(folder)}>
        {t.ownValue(displayName(folder))}
      </a>
    </p>
  );
}

/** The tree has no row for the draft of a key that is new, or was deleted. */
function UnsavedKeys({ folder }: { folder: string }) {
  const keys = keyDrafts()
    .unsavedIds()
    .filter((key) => key.startsWith(folder));
  if (keys.length === 0) return null;
  return (
    <p class="folder-note small row wrap">
      <span class="dim">{t.drafts}</span>
      {keys.map((key) => (
        <a key={key} class="link mono whole" href={valueHref(key)}>
          {displayName(key)}
        </a>
      ))}
    </p>
  );
}
