import type { ComponentChildren } from "preact";
import { visible } from "../base/words.ts";
import { Icon } from "../parts/parts.ts";
import { keyHref } from "./address.ts";
import { foldersOf, nameOf, parentOf } from "./store/pairs.ts";
import { t } from "./words.ts";

const foldersMax = 8;

/** The head of a key or folder: its path, then `children`. */
export function PathBar({ path, children }: { path: string; children?: ComponentChildren }) {
  return (
    <div class="bar">
      {path !== "" && (
        <a
          class="btn icon tiny bare only-phone up"
          href={keyHref(parentOf(path))}
          aria-label={visible(parentOf(path)) || t.allKeys}
        >
          <Icon name="right" />
        </a>
      )}
      <div class="path grow mono">
        <span class="cut faint no-phone">
          {foldersOf(parentOf(path))
            .slice(-foldersMax)
            .map((folder) => (
              <a key={folder} href={keyHref(folder)}>{`${visible(nameOf(folder))} / `}</a>
            ))}
        </span>
        <b class="cut">{visible(nameOf(path)) || t.allKeys}</b>
      </div>
      {children}
    </div>
  );
}
