import type { ComponentChildren } from "preact";
import { displayName } from "../base/messages.ts";
import { Icon } from "../parts/parts.ts";
import { keyHref } from "./address.ts";
import { t } from "./messages.ts";
import { ancestorFolders, nameOf, parentOf } from "./store/pairs.ts";

const foldersMax = 8;

/** The head of a key or folder: its path, then `children`. */
export function PathBar({ path, children }: { path: string; children?: ComponentChildren }) {
  return (
    <div class="bar">
      {path !== "" && (
        <a
          class="btn icon tiny bare only-phone up"
          href={keyHref(parentOf(path))}
          aria-label={displayName(parentOf(path)) || t.allKeys}
        >
          <Icon name="right" />
        </a>
      )}
      <div class="path grow mono">
        <span class="cut faint no-phone">
          {ancestorFolders(parentOf(path))
            .slice(-foldersMax)
            .map((folder) => (
              <a key={folder} href={keyHref(folder)}>{`${displayName(nameOf(folder))} / `}</a>
            ))}
        </span>
        <b class="clamped" title={displayName(path)}>
          {displayName(nameOf(path)) || t.allKeys}
        </b>
      </div>
      {children}
      {parentOf(path) !== "" && (
        <div class="only-phone parent-path small faint mono">
          <span class="clamped">{displayName(parentOf(path))}</span>
        </div>
      )}
    </div>
  );
}
