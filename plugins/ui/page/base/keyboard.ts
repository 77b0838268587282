/** Keys are named as `KeyboardEvent.key` names them, or "Mod+s" (Ctrl or Cmd), or "g s". */
import { type MountRegistry, useMountRegistry } from "./mount-registry.ts";
import { settings } from "./settings.ts";

/** A handler that returns false passes the key on. */
export type KeyBindings = Readonly<Record<string, (() => unknown) | undefined>>;

const registry: MountRegistry<KeyBindings> = [];
const sequenceTimeMax = 2000;

/** Binds keys while the component is mounted. Text fields let only "Mod+" and Escape through. */
export const useKeys = (keys: KeyBindings): void => useMountRegistry(registry, keys);

export function listenToKeys(): void {
  let sequenceEnd = 0;
  addEventListener("keydown", (event) => {
    const key = nameOf(event);
    if (key === undefined) return;
    const name = event.timeStamp < sequenceEnd ? `g ${key}` : key;
    sequenceEnd = name === "g" ? event.timeStamp + sequenceTimeMax : 0;
    if (registry.some(({ current }) => current[name] !== undefined && current[name]() !== false)) event.preventDefault();
  });
}

/** Undefined if the key belongs to the element that has the focus. */
function nameOf(event: KeyboardEvent): string | undefined {
  const { key } = event;
  const target = event.target as Element;
  if (event.defaultPrevented || event.isComposing || document.querySelector("dialog[open]")) return undefined;
  if ((event.ctrlKey || event.metaKey) && !event.altKey) return `Mod+${key.toLowerCase()}`;
  if (key === "Escape") return key;
  // Many layouts need Alt for brackets, but Alt with a letter or an arrow is the browser's.
  if (event.altKey && /^\w/.test(key)) return undefined;
  if (target.closest("input:not([type=checkbox]), textarea, select, [role=menu]")) return undefined;
  if (key === "Enter" && target.closest("a, button, summary")) return undefined;
  return key.length > 1 || settings.singleKeys.value ? key : undefined;
}
