import { useLayoutEffect, useRef } from "preact/hooks";

/** The entries that mounted components have registered, the newest first. */
export type MountRegistry<Entry> = { current: Entry }[];

/** Keeps the latest `entry` in the list while the component is mounted. */
export function useMountRegistry<Entry>(registry: MountRegistry<Entry>, entry: Entry): void {
  const latest = useRef(entry);
  latest.current = entry;
  useLayoutEffect(() => {
    registry.unshift(latest);
    return () => void registry.splice(registry.indexOf(latest), 1);
  }, [registry]);
}
