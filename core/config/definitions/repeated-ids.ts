/**
 * Finds an ID that files give to two services or to two checks. The later definition would replace
 * the earlier one, and a service that loses its check is listed as healthy.
 */

import { deepEqual } from "../../base/objects/deep-equal.ts";
import { NameMap } from "../../base/text/names.ts";
import { type CheckDefinition, checkIdsOf, type ServiceDefinition } from "./definitions.ts";
import { sidecarOf } from "./sidecar.ts";

/** The services of a file, and its checks that stand outside of them. */
export interface FileDefinitions {
  readonly file: string;
  readonly services: readonly ServiceDefinition[];
  readonly checks: readonly CheckDefinition[];
}

/** Returns the error for the first repeated ID, or undefined. */
export function validateUniqueIds(files: readonly FileDefinitions[]): string | undefined {
  const firstFiles = { service: new NameMap<string>(), check: new NameMap<string>() };
  for (const definitions of withoutRereadFiles(files)) {
    const { file } = definitions;
    for (const [kind, id] of idsOf(definitions)) {
      const first = firstFiles[kind].get(id);
      if (first !== undefined) {
        const where = first === file ? `twice in ${file}` : `in both ${first} and ${file}`;
        return `The ${kind} ID "${id}" is defined ${where}. Give each ${kind} its own "id"`;
      }
      // A missing ID has an error of its own.
      if (id !== "") firstFiles[kind].set(id, file);
    }
  }
  return undefined;
}

/**
 * A command line often reaches one file twice, by its directory and by a path that may be spelled
 * differently. That loses nothing.
 */
export function withoutRereadFiles(files: readonly FileDefinitions[]): readonly FileDefinitions[] {
  const byBaseName = Map.groupBy(files, baseNameOf);
  return files.filter((definitions) => {
    const first = byBaseName.get(baseNameOf(definitions))?.find((other) => defineSame(other, definitions));
    return first === definitions;
  });
}

function baseNameOf({ file }: FileDefinitions): string | undefined {
  return file.split(/[\\/]/).at(-1);
}

function defineSame(left: FileDefinitions, right: FileDefinitions): boolean {
  return deepEqual(left.services, right.services) && deepEqual(left.checks, right.checks);
}

/** Includes the IDs that the agent derives, and those of sidecars. */
function* idsOf({ services, checks }: FileDefinitions): Iterable<readonly ["service" | "check", string]> {
  // The port of a sidecar has no effect on the IDs.
  const sidecars = services.flatMap((service) => sidecarOf(service, () => 0) ?? []);
  for (const service of [...services, ...sidecars]) {
    yield ["service", service.id || service.name];
    for (const id of checkIdsOf(service)) yield ["check", id];
  }
  for (const { id, name } of checks) yield ["check", id || name];
}
