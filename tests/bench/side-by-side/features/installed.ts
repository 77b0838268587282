/**
 * The npm package in a project of its own. Deno loads an installed package lazily, but analyzes all
 * files of the clone's build at each start.
 */
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { installPackage } from "../../../support/packed.ts";
import { root } from "../../../support/system.ts";

const project = join(root, ".build/bench/project");

export const installedCommand: string = join(project, "node_modules/proconsul/dist/consul.cjs");

export function installCommand(): void {
  rmSync(project, { recursive: true, force: true });
  mkdirSync(project, { recursive: true });
  installPackage(project);
}
