/** A command is described once, and serves a menu, the palette and the keyboard. */
import { agentLost } from "./agent.ts";
import { type MountRegistry, useMountRegistry } from "./mount-registry.ts";
import { settings } from "./settings.ts";

export interface Command {
  readonly label: string;
  /** The ID of a symbol in style/sprite.svg. */
  readonly icon: string;
  readonly key?: string | undefined;
  /** True if it changes the cluster. */
  readonly writes?: boolean;
  /** True if it destroys something. */
  readonly risk?: boolean;
  readonly run: () => unknown;
}

const pageRegistry: MountRegistry<readonly Command[]> = [];

export const isAllowed = ({ writes }: Command): boolean => !writes || !(settings.readOnly.value || agentLost.value);

/** Puts commands into the palette, and binds their keys, while the component is mounted. */
export const useCommands = (commands: readonly Command[]): void => useMountRegistry(pageRegistry, commands);

const rowRegistry: MountRegistry<readonly Command[]> = [];

/** As {@link useCommands}, for the focused row. Its keys replace the page's. */
export const useRowCommands = (commands: readonly Command[]): void => useMountRegistry(rowRegistry, commands);

export function registeredCommands(): Command[] {
  const ofRow = rowRegistry.flatMap(({ current }) => current);
  // If a row cannot be removed, its "d" must not remove the subject of the whole page.
  const ofPage = pageRegistry
    .flatMap(({ current }) => current)
    .map((one) => (ofRow.length > 0 && one.writes ? { ...one, key: undefined } : one));
  return [...ofRow, ...ofPage].filter(isAllowed);
}
