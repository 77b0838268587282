/**
 * `consul apply`: makes the cluster match a directory.
 *
 *   directory.ts ──► resources ──┐
 *                                ├──► plan.ts ──► changes ──► report.ts, and the writes below
 *   the cluster  ──► resources ──┘
 *
 *   resource.ts, kinds/   resources, and how each kind is parsed, read and written
 *   ownership.ts          the cluster's record of what a directory owns
 *   matching.ts           recognizes what it owns, also under another name
 *   links.ts              checks that no token loses a policy or role
 *   mesh-order.ts         finds an order for config entries and intentions
 *   permissions.ts        checks that the token may do all of the plan
 *   lockout.ts            checks that it still may afterwards
 *   dump.ts               the reverse command
 */

import { messageOf } from "../../../core/base/errors/errors.ts";
import type { Api } from "../api/api.ts";
import { CommandError, printLine } from "../command.ts";
import type { CliContext } from "../context.ts";
import { type Directory, readDirectory, validateResources } from "./directory.ts";
import { claim, release } from "./ownership.ts";
import { makePlan, type Plan } from "./plan.ts";
import { escapeLines, formatChange, formatJson, formatKept, formatSummary, orExplain, showProgress } from "./report.ts";
import { type Change, idOf } from "./resource.ts";

export { dump } from "./dump.ts";

interface ApplyOptions {
  readonly path: string;
  readonly isDryRun: boolean;
  readonly prunes: boolean;
  readonly isJson: boolean;
}

/** Resolves with the exit code. */
export async function validate(context: CliContext, { path, isJson }: ApplyOptions): Promise<number> {
  const { resources } = await readFiles(context, path);
  await orExplain(context, invalidFiles, Promise.try(validateResources, resources.values()));

  const { size } = resources;
  const summary = `The files are valid, and define ${size} ${size === 1 ? "resource" : "resources"}.`;
  printLine(context, isJson ? JSON.stringify({ Valid: true, Resources: size }) : summary);
  return 0;
}

/** As with `terraform plan -detailed-exitcode`. */
const hasChangesExitCode = 2;

/** Resolves with the exit code. */
export async function apply(context: CliContext, api: Api, { path, isDryRun, prunes, isJson }: ApplyOptions): Promise<number> {
  const directory = await readFiles(context, path);

  showProgress(context.host, `Comparing ${directory.resources.size} resources`);
  const planning = makePlan(api, directory, { crypto: context.crypto, prunes, isDryRun });
  const plan = await orExplain(context, "Nothing was changed", planning);

  const report = { changes: plan.changes, kept: plan.kept, isDryRun };
  const print = (changes: readonly Change[]): void => {
    if (!isJson) context.host.stdout(changes.map((change) => formatChange(change, { withDiff: isDryRun })).join(""));
  };
  if (isDryRun) print(plan.changes);
  else await executePlan({ context, api, print }, directory.owner, plan);

  printLine(context, isJson ? formatJson(report) : formatKept(report) + formatSummary(report));
  return isDryRun && report.changes.length > 0 ? hasChangesExitCode : 0;
}

const invalidFiles = "The directory is invalid";

function readFiles(context: CliContext, path: string): Promise<Directory> {
  showProgress(context.host, "Reading the files");
  return orExplain(context, invalidFiles, readDirectory(context.host, path));
}

interface Dependencies {
  readonly context: CliContext;
  readonly api: Api;
  /** Gets the changes that have just been made. */
  readonly print: (changes: readonly Change[]) => void;
}

async function executePlan({ context, api, print }: Dependencies, owner: string, plan: Plan): Promise<void> {
  const { changes } = plan;
  const created = new Map<string, string>();
  let done = 0;
  const onWritten = (count: number, apiId?: string): void => {
    const { kind, name } = changes[done] as Change;
    if (apiId) created.set(idOf(kind, name), apiId);

    showProgress(context.host, "");
    print(changes.slice(done, done + count));
    done += count;
    showProgress(context.host, `Applied ${done} of ${changes.length} changes`);
  };
  const onFailure = (error: unknown): never => {
    showProgress(context.host, "");
    const { action, kind, name } = changes[done] as Change;
    const failure = `Cannot ${action} the ${idOf(kind, name)}: ${messageOf(error)}`;
    throw new CommandError(
      escapeLines(`Error! ${failure}\n${done} of ${changes.length} changes were made. The next run continues from here.`),
    );
  };

  const recordFailure = "Cannot record what the directory owns. Run the command again";
  await orExplain(context, recordFailure, claim(api, owner, plan.claims));
  while (done < changes.length) {
    const { kind } = changes[done] as Change;
    const end = changes.findIndex((change, at) => at > done && change.kind !== kind);
    await kind.write(api, changes.slice(done, end < 0 ? undefined : end), onWritten).catch(onFailure);

    await orExplain(context, recordFailure, claim(api, owner, created));
    created.clear();
  }
  await orExplain(context, recordFailure, release(api, owner, plan.releases));
}
