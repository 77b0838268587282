/** Reads service definitions from files that have the format of the agent's configuration. */
import type { ServiceDefinition } from "../../core/definitions/definitions.ts";
import { loadServices } from "../../core/config/load.ts";
import { messageOf } from "../../core/types/errors.ts";
import { CommandError, complain } from "./command.ts";
import type { CliContext } from "./context.ts";

/**
 * Reads the given files, and all files in the given directories. Skips files with other extensions,
 * with a warning. Rejects with `CommandError` ("Error: failed to parse …").
 */
export async function readServiceFiles(context: CliContext, paths: readonly string[]): Promise<readonly ServiceDefinition[]> {
  const services: ServiceDefinition[] = [];
  try {
    for (const path of paths)
      for (const file of await filesOf(context, path))
        if (/\.(json|hcl)$/.test(file)) services.push(...(await servicesOf(context, file)));
        else complain(context, `skipping file ${file}, extension must be .hcl or .json, or config format must be set`);
  } catch (error) {
    throw new CommandError(`Error: ${messageOf(error)}`);
  }
  return services;
}

async function servicesOf(context: CliContext, file: string): Promise<readonly ServiceDefinition[]> {
  const warnings: string[] = [];
  const services = await loadServices(file, context.host, warnings);
  for (const warning of warnings) complain(context, `${file}: ${warning}`);
  return services;
}

async function filesOf({ host }: CliContext, path: string): Promise<readonly string[]> {
  const found = await host.stat(path);
  if (found === undefined) throw new Error(`config: Open failed on ${path}. open ${path}: no such file or directory`);
  if (found.kind !== "directory") return [path];
  const files: string[] = [];
  for (const name of await host.readDirectory(path)) {
    const file = `${path.replace(/\/+$/, "")}/${name}`;
    if ((await host.stat(file))?.kind !== "directory") files.push(file);
  }
  return files;
}
