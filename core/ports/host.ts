import type { ByteContent, Bytes } from "../types/bytes.ts";
import type { Cancel } from "../types/cancel.ts";
import type { EpochMillis } from "../types/ids.ts";
import type { Profiler } from "./profiler.ts";

/**
 * The machine and the terminal, as the command line and the configuration need them. Paths have the
 * platform's own form. Files below the data directory are accessed through Storage instead.
 */
export interface Host {
  readonly platform: string;
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly pid: number;
  hostname(): string;
  /** The addresses of the machine's network interfaces. It may omit those that cannot send now. */
  interfaces(): readonly NetworkAddress[];
  /**
   * Like `interfaces`, but includes interfaces that are down or have no carrier, such as Docker's
   * bridge before the first container starts. This may run a program, so it is only for settings.
   */
  allInterfaces?(): readonly NetworkAddress[];
  /** How many file descriptors may be open; undefined when unlimited or unknown. */
  fileDescriptorsMax(): number | undefined;
  memory(): { readonly residentBytes: number; readonly heapUsedBytes: number; readonly heapTotalBytes: number };
  /** The resources that this process uses. Left out where the runtime does not tell. */
  processUsage?(): Promise<ProcessUsage>;
  /** `architecture` is Go's name, such as "amd64". `count` is how many this process may use. */
  processors?(): { readonly architecture: string; readonly count: number };

  /**
   * A UUID that this machine always has, the same as Consul makes. Undefined if the machine has no
   * ID of its own.
   */
  machineUuid?(): Promise<string | undefined>;

  /**
   * Facts about the machine and its load, for `/v1/agent/host`. Where they are not available, this
   * is left out or rejects with `not-supported`.
   */
  report?(): Promise<HostReport>;
  /** Left out where a program cannot look into itself. */
  profiler?(): Promise<Profiler>;
  /** @unstable Left out where there is no service manager. */
  serviceQuery?(name: string): Promise<ServiceQuery>;
  /** @unstable The default of DOCKER_HOST, where that is not the usual Unix socket. */
  readonly dockerHost?: string;
  /** @unstable Replaces each separator by "/". Left out where paths have no other separator. */
  withSlashes?(path: string): string;

  /**
   * Rejects with Go's error text: "open nope.json: no such file or directory".
   *
   * Set `checksLinks` for a file in a data directory, or one that others get to see. Root then
   * follows another user's link only to something that this user owns. `readPieces` and all calls
   * that write always make that check.
   */
  readFile(path: string, options?: { readonly checksLinks?: boolean }): Promise<Bytes>;
  /** Like `readFile`, for a file of any size. The file is open until the loop ends. */
  readPieces(path: string): AsyncIterable<Bytes>;
  /** If `content` throws, rejects with that error, and leaves what was written. */
  writeFile(path: string, content: ByteContent, mode?: number): Promise<void>;
  /**
   * Like `writeFile`, but rejects if anything has this name, even a link that leads nowhere.
   * Secrets are written this way, because another user may have prepared the name.
   */
  createFile(path: string, content: ByteContent, mode: number): Promise<void>;
  removeFile(path: string): Promise<void>;
  /**
   * Replaces the file at `to` atomically and durably. The content of `from` is on disk before that.
   * A directory is renamed as it is, and replaces nothing that has content.
   */
  renameFile(from: string, to: string): Promise<void>;
  /** Undefined when nothing exists at `path`. Follows links. */
  stat(path: string): Promise<FileStat | undefined>;
  /** Whether the last name in `path` is a symbolic link. False when nothing exists there. */
  isLink(path: string): Promise<boolean>;
  /** The names in the directory, sorted by bytes. */
  readDirectory(path: string): Promise<readonly string[]>;
  makeDirectory(path: string): Promise<void>;
  appendFile(path: string, content: Bytes): Promise<void>;

  /** Return when everything was written, however slow the reader is. */
  stdout(text: string | Bytes): void;
  stderr(text: string): void;
  /**
   * From now on, `stdout` and `stderr` return at once, for a process that must go on whatever its
   * readers do. They take whole lines. Lines wait in memory while nobody reads them. Beyond a limit
   * they are dropped, and a line that `missing` formats says how many.
   */
  outputInBackground(missing: (lines: number) => string): void;
  /** Resolves when all lines were written, or when the readers have been blocked for a second. */
  outputWritten(): Promise<void>;
  /** All of standard input, up to `bytesMax`. Rejects with `too-large` beyond that. */
  stdin(bytesMax: number): Promise<Bytes>;
  /** Calls `receive` at each such signal, until cancelled. Other stop requests count as SIGTERM. */
  onSignal(signal: "SIGINT" | "SIGTERM" | "SIGHUP" | "SIGUSR1", receive: () => void, cancel?: Cancel): void;
  /**
   * Tells the service manager (systemd) that started this process what it does. Does nothing if
   * there is none. Throws if it cannot be told.
   */
  notifyServiceManager(state: SystemdNotifyState): void;
  /**
   * Writes a line to the machine's log daemon. `priority` is syslog's: eight times the facility,
   * plus the severity. Throws if no daemon takes it. Left out where the system has no syslog.
   */
  syslog?(line: { readonly priority: number; readonly message: string }): void;
  /**
   * Ends the process after standard output and standard error are flushed. If output was lost, as
   * on a full disk, a `code` of 0 becomes another one.
   */
  exit(code: number): never;
  /**
   * Ends the process at once, as `signal` does when nobody handles it. For a process that hangs in
   * a system call, because some runtimes wait for such calls at `exit`.
   */
  endBy(signal: "SIGINT" | "SIGTERM"): void;
}

/** A value is undefined if the system does not tell it. A limit that is not set is Infinity. */
export interface ProcessUsage {
  /** User and system time of all threads. */
  readonly cpuSeconds: number | undefined;
  readonly startedAt: EpochMillis;
  readonly residentBytes: number | undefined;
  readonly virtualBytes: number | undefined;
  readonly virtualBytesMax: number | undefined;
  readonly descriptors: number | undefined;
  readonly descriptorsMax: number | undefined;
  /** These two count the traffic of the whole network namespace. */
  readonly receivedBytes: number | undefined;
  readonly sentBytes: number | undefined;
}

/** One IP address of one of this machine's network interfaces. */
export interface NetworkAddress {
  /** Of the interface. */
  readonly name: string;
  readonly address: string;
  readonly family: 4 | 6;
  readonly internal: boolean;
  /** How many bits of the address name its network. */
  readonly prefixLength: number;
  readonly flags: readonly ("up" | "broadcast" | "loopback" | "point-to-point" | "multicast")[];
  /** Whether the default route leads through this interface. */
  readonly hasDefaultRoute: boolean;
}

/** A program that prints the state of a service of the operating system, and how to read that. */
export interface ServiceQuery {
  readonly manager: string;
  readonly argv: readonly [string, ...string[]];
  isMissing(exitCode: number, output: string): boolean;
  stateOf(output: string): string | undefined;
  readonly running: readonly string[];
  /** The states of a service that starts or stops at the moment. */
  readonly pending: readonly string[];
}

/** "alive" changes no state: it is the keep-alive ping that a watchdog waits for. */
export type SystemdNotifyState = "ready" | "alive" | "reloading" | "stopping";

/** Values under the names that Consul gives them. Sizes are in bytes. */
export interface HostReport {
  readonly memory: Readonly<Record<string, number>>;
  readonly cpus: readonly Readonly<Record<string, string | number | readonly string[]>>[];
  readonly host: Readonly<Record<string, string | number>>;
  /** The root file system. */
  readonly disk: Readonly<Record<string, string | number>>;
}

interface FileStat {
  readonly kind: "file" | "directory" | "other";
  readonly size: number;
  /** Set for a named pipe that belongs neither to this process's user nor to root. */
  readonly isForeignPipe?: true;
}
