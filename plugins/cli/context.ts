/**
 * Everything that the command line needs from its runtime: ports, and a function that runs an
 * agent.
 */

import type { Bytes } from "../../core/base/bytes.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import type { ConfigSources } from "../../core/config/load.ts";
import type { PluginEntry } from "../../core/config/plugins.ts";
import type { ArchiveMeta } from "../../core/interfaces/archive/format.ts";
import type { InternalDiscoveryProvider } from "../../core/interfaces/plugin/discovery.ts";
import type { AnyPlugin } from "../../core/interfaces/plugin/host.ts";
import type { Certificates } from "../../core/ports/certificates.ts";
import type { Clock } from "../../core/ports/clock.ts";
import type { Crypto } from "../../core/ports/crypto.ts";
import type { Host } from "../../core/ports/host.ts";
import type { HttpClient, HttpServer } from "../../core/ports/http.ts";
import type { Memory } from "../../core/ports/memory.ts";
import type { Compression } from "../../core/ports/mod.ts";
import type { ProcessRunner } from "../../core/ports/process-runner.ts";
import type { Random } from "../../core/ports/random.ts";
import type { Storage } from "../../core/ports/storage.ts";
import type { Streams, Tls } from "../../core/ports/streams.ts";
import type { Logger, LogLevel } from "../../core/ports/telemetry.ts";
import type { Command } from "../../core/state/catalog/model/commands.ts";
import type { FlagOccurrence } from "./flags.ts";

export interface CliContext {
  /** The arguments after the program's name. */
  readonly argv: readonly string[];
  readonly host: Host;
  /** For `consul version`: "node", "bun" or "deno". */
  readonly runtimeName?: string;
  readonly httpClient: HttpClient;
  readonly streams: Pick<Streams, "connect">;
  readonly clock: Clock;
  readonly crypto: Crypto;
  readonly compression: Compression;
  /** For `consul migrate`, which assumes unlimited memory without it. */
  readonly memory?: Pick<Memory, "limits"> | undefined;
  /** For commands that start other programs. Without it they fail with an error. */
  readonly processes?: ProcessRunner;
  /** For `consul console`, which fails with an error without it. */
  readonly httpServer?: HttpServer;
  /** For `consul connect proxy`, which fails with an error without it. */
  readonly proxy?: ProxyPorts;
  /** Without it, the certificate of `-client-cert` is not compared with its key. */
  readonly tls?: Pick<Tls, "isPair" | "validateKeyUsage">;
  /** For `consul tls`, which fails with an error without it. */
  readonly certificates?: Certificates;
  /** For `consul rendezvous`. Warnings go to standard error. */
  readonly openStorage?: (dataDirectory: string) => Promise<Storage>;
  /** For `consul migrate in`, `back` and `undo`, which fail with an error without it. */
  readonly dataFiles?: () => Promise<DataDirectoryAccess>;
  /**
   * Loads the configuration, runs an agent until it stops, and resolves with the exit code. The
   * agent's code is imported only here, so that other commands start quickly. Rejects with
   * `config-invalid` before anything starts if the configuration is invalid.
   */
  readonly runAgent: (invocation: AgentInvocation) => Promise<number>;
  /** Formats an error as a JSON line of the log. Without it, errors are always plain text. */
  readonly formatJsonError?: (module: string, message: string) => string;
  /** Loads the providers for `consul discover` and `consul join`. Undefined if there are none. */
  readonly discovery?: (plugins: readonly PluginEntry[]) => Promise<AutoJoinProviders | undefined>;
  /** The plugins of `consul agent`. Some have a section of the configuration. */
  readonly builtInPlugins?: () => Promise<readonly AnyPlugin[]>;
  /** Reads a configuration as the agent does, but redeems no join code. */
  readonly readConfigToValidate?: (sources: ConfigSources) => Promise<ConfigToValidate>;
  /**
   * Loads the certificates and keys that a configuration names. Rejects with `config-invalid`, also
   * if a `verify_*` key lacks its files, unless the agent `mayGetMore` from a join code.
   */
  readonly checkCertificates?: (config: AgentConfig, options: { readonly mayGetMore: boolean }) => Promise<void>;
  /** Rejects if the agent would refuse a file in `dataDir` that people edit, such as a keyring. */
  readonly checkDataFiles?: (dataDir: string, config: AgentConfig | undefined) => Promise<void>;
  /** Rejects if this user cannot write the file of an audit sink. */
  readonly checkAuditPaths?: (config: AgentConfig) => Promise<void>;
  /** Sets up an agent without starting it. Returns warnings, or rejects with `config-invalid`. */
  readonly validateAgent?: (config: AgentConfig, options: AgentValidationOptions) => Promise<readonly string[]>;
  /** The names of the user's plugins that are a part of this program. Absent if there are none. */
  readonly ownPluginNames?: (() => Promise<readonly string[]>) | undefined;
  /** Rejects if this program is built without the feature. `subject` begins the message. */
  readonly requireFeature?: (feature: string, subject: string) => Promise<void>;
  /** For `consul build`. Resolves with the path of the executable. */
  readonly buildExecutable?: (request: BuildRequest) => Promise<string>;
}

export interface ConfigToValidate {
  readonly config: AgentConfig;
  readonly hasJoinCode: boolean;
}

export interface AgentValidationOptions {
  /** False if some plugins of the configuration are left out of `config.plugins`. */
  readonly hasAllPlugins: boolean;
  /** Whether a check of an unknown type is an error, and not a warning. */
  readonly needsCheckTypes: boolean;
}

export interface BuildRequest {
  /** Paths or names of packages, which are resolved from the working directory. */
  readonly plugins: readonly string[];
  readonly without: readonly string[];
  /** Packages that are not compiled in. The executable looks for them next to itself. */
  readonly externals: readonly string[];
  /** Default: this machine. */
  readonly target?: string | undefined;
  /** Default: "consul", or "consul.exe" for Windows. */
  readonly output?: string | undefined;
  /** Whether to compile to machine code instead of bytecode. */
  readonly aot: boolean;
  readonly onProgress: (step: string) => void;
}

/** Access to the data directory of a stopped server, beyond what `Host` offers. */
export interface DataDirectoryAccess {
  /** Keeps Proconsul out. Rejects if it runs there. A dry run only checks, and writes nothing. */
  lock(dataDirectory: string, options: { readonly isDryRun: boolean }): Promise<{ release(): Promise<void> }>;
  /** Whether any process has locked the file with flock(2). Undefined if that cannot be asked. */
  isLocked(path: string): Promise<boolean | undefined>;
  /** The ID of a process that has locked the file with flock(2), if the system shows one. */
  lockHolder(path: string): Promise<string | undefined>;
  /** Whether the file is known to belong to another user. */
  isForeign(path: string): Promise<boolean>;
  /** Whether the folder is on another file system than its parent. */
  isMountPoint(path: string): Promise<boolean>;
  /** The room for new files in a folder. Undefined if the system does not tell. */
  freeBytes(path: string): Promise<number | undefined>;
  /** The Raft configuration in a file of Proconsul's folder `snapshots`. */
  readSnapshotServers(path: string): Promise<ArchiveMeta["servers"]>;
  /** Returns fewer bytes at the end of the file. */
  readPart(path: string, at: number, length: number): Promise<Bytes>;
  /** Reads Proconsul's folder `wal` from an index on. Changes nothing. Throws `wal-corrupt`. */
  readLog(path: string, after: number): Promise<readonly StoredEntry[]>;
}

interface StoredEntry {
  readonly index: number;
  readonly term: number;
  readonly isNoop: boolean;
  /** Undefined for a no-op, a configuration, or a chunk of a large command. */
  readonly command: Command | undefined;
  /** Undefined unless the entry is a configuration. */
  readonly servers: ArchiveMeta["servers"] | undefined;
}

interface ProxyPorts {
  readonly streams: Streams;
  readonly tls: Tls;
  readonly random: Random;
  readonly logger: Logger;
  /** Lets the log out to standard output, whose reader then cannot hold the process up. */
  readonly startLog: (options: { readonly level: LogLevel; readonly json: boolean }) => void;
}

export interface AutoJoinProviders {
  readonly names: readonly string[];
  /** Rejects if there is none of this name. */
  readonly provider: (name: string) => Promise<InternalDiscoveryProvider>;
  /** Resolves with at least one address. */
  readonly find: (entry: string, pool: "lan" | "wan") => Promise<readonly string[]>;
}

/** The flags of `consul agent`. They are parsed, but not yet merged with configuration files. */
interface AgentInvocation {
  /**
   * In the order of the command line, because the order of -config-file and -config-dir determines
   * which file takes precedence. Each value has the format that its flag requires.
   */
  readonly flags: readonly FlagOccurrence[];
}
