/**
 * Runs Windows programs from a test on Linux, with the Wine that scripts/peers/wine installs. They
 * see no file and no variable of Linux, because /bin/sh, /proc or $SHELL would hide a fault.
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, copyFileSync, mkdirSync, openSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative, win32 } from "node:path";
import { findWine } from "./peer.ts";
import { temporaryFolder } from "./system.ts";
import { waitFor } from "./wait-limit.ts";

const found = findWine();
const installation = "path" in found ? dirname(found.path) : "";
const loader = join(installation, "usr/lib/wine/wine64");
const server = join(installation, "usr/lib/wine/wineserver");

/** The options of a test that needs Wine. */
export const needsWine = { skip: "missing" in found && found.missing };

/** In milliseconds. A first start installs packages, which takes minutes under Wine. */
const installWaitLimit = 900_000;

const windowsPrograms = ["node", "bun", "deno", "pwsh"] as const;

interface WineOptions {
  /** A folder below {@link Wine.drive}, as Linux names it. */
  readonly cwd?: string;
  readonly env?: Record<string, string>;
  /** The programs in PATH, besides Windows' own. Default: Node with npm, and PowerShell. */
  readonly programs?: readonly (typeof windowsPrograms)[number][];
  /** Gives the program a console, without which PowerShell does nothing. */
  readonly hasConsole?: boolean;
}

export interface WindowsProcess {
  /** Without a console this is the program itself. With one, its `stdin` is the keyboard. */
  readonly child: ChildProcess;
  /** Resolves with the exit code. */
  readonly ended: Promise<number | null>;
  /** Its standard output and standard error so far. */
  output(): string;
  /** Resolves when the output matches, and rejects if the program ends before that. */
  said(pattern: RegExp): Promise<void>;
}

/** One Windows machine with its own drive, registry and processes. It shares Linux's network. */
export class Wine {
  readonly #prefix = temporaryFolder();
  /** The folder of Linux that is C:\. */
  readonly drive = join(this.#prefix, "drive_c");
  readonly #env: Record<string, string> = {
    LANG: "C.UTF-8",
    USER: "user",
    HOME: this.#prefix,
    WINEPREFIX: this.#prefix,
    WINESERVER: server,
    WINEDEBUG: "-all",
    WINEDLLOVERRIDES: "mshtml,winemenubuilder.exe,winedbg.exe=",
    DENO_NO_UPDATE_CHECK: "1",
    POWERSHELL_TELEMETRY_OPTOUT: "1",
    POWERSHELL_UPDATECHECK: "Off",
    // Wine has no ICU.
    DOTNET_SYSTEM_GLOBALIZATION_INVARIANT: "1",
  };
  #started = 0;

  constructor() {
    const template = join(installation, "prefix");
    // Hard links save 2 GB, but need both folders on one file system.
    const copy = ["--archive", join(template, "drive_c"), this.#prefix];
    if (spawnSync("cp", ["--link", ...copy]).status !== 0) execFileSync("cp", ["--remove-destination", ...copy]);
    for (const file of ["system.reg", "user.reg", "userdef.reg"]) copyFileSync(join(template, file), join(this.#prefix, file));
    writeFileSync(join(this.#prefix, ".update-timestamp"), "disable\n");
    mkdirSync(join(this.#prefix, "dosdevices"));
    // scripts/peers/wine explains the second name.
    for (const name of ["c:", "wineharddiskvolume1"]) symlinkSync(this.drive, join(this.#prefix, "dosdevices", name));
    this.#shareNpmRegistry();
    // Wine's processes leave the process group that the test runner kills.
    process.prependOnceListener("exit", () => this.stop());
    process.once("SIGTERM", () => process.exit(1));
  }

  /** The name that Windows has for a path below {@link drive}. */
  windowsPath(path: string): string {
    return win32.join("C:\\", relative(this.drive, path));
  }

  /** Starts a program, such as `["node", "a.mjs"]` or `["cmd", "/c", "npm start"]`. */
  start([name, ...args]: readonly [string, ...string[]], options: WineOptions = {}): WindowsProcess {
    const { cwd = this.drive, programs = ["node", "pwsh"] } = options;
    const env = { ...this.#env, WINEPATH: programs.map((program) => `C:\\${program}`).join(";"), ...options.env };
    // Without a full path, Wine starts the program in a further process, which no signal reaches.
    const words = [windowsPrograms.some((program) => program === name) ? `C:\\${name}\\${name}.exe` : name, ...args];
    // Windows' Node cannot write to a pipe of Linux.
    const log = join(this.#prefix, `output-${this.#started++}`);
    const file = openSync(log, "a");
    const line = `exec ${[loader, ...words].map(quote).join(" ")} >>${quote(log)} 2>&1`;
    const child = options.hasConsole
      ? spawn("script", ["-qec", line, "/dev/null"], { cwd, env, stdio: ["pipe", "ignore", file] })
      : spawn(loader, words, { cwd, env, stdio: ["ignore", file, file] });
    closeSync(file);
    const ended = once(child, "exit").then(([code]) => code as number | null);
    const output = () => readFileSync(log, "utf8").replaceAll("\r\n", "\n");
    const said = async (pattern: RegExp): Promise<void> => {
      const isDecided = async () => pattern.test(output()) || (child.exitCode ?? child.signalCode) !== null;
      await waitFor(isDecided, Boolean, output, installWaitLimit);
      if (!pattern.test(output())) throw new Error(`${name} ended without printing ${pattern}:\n${output()}`);
    };
    return { child, ended, output, said };
  }

  /** Runs a program to its end. */
  async run(command: readonly [string, ...string[]], options?: WineOptions): Promise<{ code: number | null; output: string }> {
    const { ended, output } = this.start(command, options);
    return { code: await ended, output: output() };
  }

  /** Kills all Windows processes. The next program boots the machine again. */
  stop(): void {
    for (const flag of ["--kill", "--wait"]) spawnSync(server, [flag], { env: this.#env, stdio: "ignore" });
  }

  /** Lets npm, Bun and Deno download from the registry that this machine uses. */
  #shareNpmRegistry(): void {
    const registry = execFileSync("npm", ["config", "get", "registry"], { encoding: "utf8" }).trim();
    writeFileSync(join(this.drive, "users/user/.npmrc"), `registry=${registry}\nupdate-notifier=false\n`);
    const authorities = process.env["NODE_EXTRA_CA_CERTS"];
    if (!authorities) return;
    copyFileSync(authorities, join(this.drive, "authorities.pem"));
    for (const name of ["NODE_EXTRA_CA_CERTS", "DENO_CERT"]) this.#env[name] = "C:\\authorities.pem";
  }
}

const quote = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;
