/** Reads the files that `consul services register` and `deregister` are given. */

import { messageOf } from "../../core/base/errors/errors.ts";
import { NameMap } from "../../core/base/text/names.ts";
import { checkIdsOf, type ServiceDefinition } from "../../core/config/definitions/definitions.ts";
import { type FileDefinitions, validateUniqueIds, withoutRereadFiles } from "../../core/config/definitions/repeated-ids.ts";
import { configFilesAt, loadDefinitionsFromFile, skippedFileWarning } from "../../core/config/load.ts";
import { CommandError, printError } from "./command.ts";
import type { CliContext } from "./context.ts";

/**
 * Reads the given files, and all files in the given directories. Skips a directory's files with
 * other extensions, with a warning. Rejects with `CommandError`, also if a path defines nothing.
 */
export async function readServiceFiles(context: CliContext, paths: readonly string[]): Promise<readonly FileDefinitions[]> {
  const files: FileDefinitions[] = [];
  for (const path of paths) {
    const found = await readPath(context, path).catch((error: unknown) => {
      throw new CommandError(`Error: ${messageOf(error)}`);
    });

    const empty = found.filter(({ services, checks }) => services.length + checks.length === 0);
    if (empty.length === found.length)
      throw new CommandError(`Error: ${path} defines no service. Put each definition inside "service" or "services"`);
    for (const { file } of empty) printError(context, `${file}: defines no service`);
    files.push(...found);
  }
  return withoutRereadFiles(files);
}

async function readPath(context: CliContext, path: string): Promise<readonly FileDefinitions[]> {
  const { files, skipped } = await configFilesAt(path, context.host);
  for (const file of skipped) printError(context, skippedFileWarning(file));

  const found: FileDefinitions[] = [];
  for (const { name } of files) {
    const warnings: string[] = [];
    found.push(await loadDefinitionsFromFile(name, context.host, warnings));
    for (const warning of warnings) printError(context, `${name}: ${warning}`);
  }
  return found;
}

/**
 * Returns the services, each with the checks that name it in `service_id`. One request then
 * registers both, so the service is never listed without them. Throws `CommandError` for a repeated
 * ID, and for a check that belongs to none of the services.
 */
export function servicesWithChecks(files: readonly FileDefinitions[]): readonly ServiceDefinition[] {
  const repeated = validateUniqueIds(files);
  if (repeated !== undefined) throw new CommandError(`Error: ${repeated}`);

  const all = files.flatMap(({ services }) => services);
  const services = new NameMap(all.map((service) => [service.id || service.name, service]));
  for (const { file, checks } of files) {
    for (const check of checks) {
      const id = check.id || check.name;
      const service = services.get(check.serviceId);
      if (service === undefined || check.serviceId === "")
        throw new CommandError(
          `Error: ${file}: the check "${id}" belongs to no service of these files. Set its service_id to one of them, or move it to the agent's configuration`,
        );

      // The default IDs of a service's own checks depend on how many it has.
      const ownIds = checkIdsOf(service);
      const own = service.checks.map((other, at) => ({ ...other, id: ownIds[at] as string }));
      services.set(service.id || service.name, { ...service, checks: [...own, { ...check, id }] });
    }
  }
  return [...services.values()];
}
