/** The part of `consul validate` that looks at the files and directories that settings name. */
import type { AgentConfig } from "../../core/config/config.ts";
import type { CliContext, ConfigToValidate } from "./context.ts";

/** Rejects if a file that the agent reads at its start is missing or unusable. */
export async function checkFiles({ config, hasJoinCode }: ConfigToValidate, context: CliContext): Promise<void> {
  const { host } = context;
  // The agent may get its join code as a flag, which this command does not see.
  const mayGetMore =
    hasJoinCode || (config.dataDir !== undefined && (await kindOf(host, `${config.dataDir}/join-codes`)) !== undefined);
  await context.checkCertificates?.(config, { mayGetMore });
  await context.checkAuditPaths?.(config);
  if (config.dataDir !== undefined) await context.checkDataFiles?.(config.dataDir, config);

  const { logFile, pidFile } = config;
  const namesLogDirectory = (host.withSlashes?.(logFile) ?? logFile).endsWith("/");
  if (logFile !== "" && !namesLogDirectory && (await kindOf(host, logFile)) === "directory")
    throw new Error(`log_file ${logFile} is a directory. To log into it, write "${logFile}/"`);
  const logDirectory = parentOf(host, logFile);
  if (await isMissingDirectory(host, logDirectory)) throw new Error(missingDirectoryMessage("log_file", logDirectory));
  if (pidFile !== "" && (await kindOf(host, pidFile)) === "directory")
    throw new Error(`pid_file ${pidFile} is a directory. Name a file`);

  // Only the first start reads the snapshot, so operators may delete it afterwards.
  const { restore, dataDir } = config;
  if (restore === "" || (await host.stat(restore)) !== undefined) return;
  const hasStarted = dataDir !== undefined && (await host.stat(`${dataDir}/raft`)) !== undefined;
  if (!hasStarted) throw new Error(`restore: open ${restore}: no such file or directory`);
}

/** These are only warnings, because a service manager may create the directories at the start. */
export async function missingDirectoryWarnings(config: AgentConfig, { host }: CliContext): Promise<string[]> {
  const sockets = [...config.httpAddrs, ...config.httpsAddrs].flatMap((address) => ("path" in address ? address.path : []));
  const directories = [
    { setting: "pid_file", path: parentOf(host, config.pidFile) },
    { setting: "ui_dir", path: config.uiDir },
    ...sockets.map((socket) => ({ setting: "addresses", path: parentOf(host, socket) })),
  ];

  const warnings: string[] = [];
  for (const { setting, path } of directories)
    if (await isMissingDirectory(host, path)) warnings.push(missingDirectoryMessage(setting, path));
  return warnings;
}

function missingDirectoryMessage(setting: string, path: string): string {
  return `${setting} needs the directory ${path}. Create it before the agent starts.`;
}

/** "" for a path without a directory. */
function parentOf(host: CliContext["host"], path: string): string {
  const portable = host.withSlashes?.(path) ?? path;
  return path.slice(0, Math.max(0, portable.lastIndexOf("/")));
}

/** A directory that this user may not examine can still be usable for the agent. */
async function isMissingDirectory(host: CliContext["host"], path: string): Promise<boolean> {
  if (path === "") return false;
  return host.stat(path).then(
    (found) => found?.kind !== "directory",
    () => false,
  );
}

/** Undefined if the path does not exist, or if this user may not examine it. */
async function kindOf(host: CliContext["host"], path: string): Promise<string | undefined> {
  return (await host.stat(path).catch(() => undefined))?.kind;
}
