/**
 * The agent's own tokens: those of the configuration, and those that were set since. With
 * `enable_token_persistence` the latter are kept in a file of Consul's format, and always win.
 */

import { type Bytes, fileText, utf8 } from "../base/bytes.ts";
import { AgentError } from "../base/errors/errors.ts";
import type { AclConfig, AgentTokenKind } from "../config/acl.ts";
import { JsonError, parseJsonFile } from "../formats/go/json.ts";
import type { AgentTokensApi } from "../interfaces/api/acl.ts";
import type { FileStore, Logger } from "../ports/mod.ts";
import { unknownTokenError } from "../state/acl/denial.ts";
import { isRecoveryToken } from "./acl/acl.ts";

export interface AgentTokensOptions {
  readonly config: () => AclConfig;
  readonly files: Pick<FileStore, "get" | "put">;
  readonly logger: Logger;
  /** Called after `set` and `adopt`. */
  readonly onSet: () => void;
}

type Secrets = ReadonlyMap<AgentTokenKind, string>;

const fallingBack: ReadonlySet<AgentTokenKind> = new Set(["agent", "dns", "registration"]);
const fileName = "acl-tokens.json";
const fields: Readonly<Record<AgentTokenKind, string>> = {
  replication: "replication",
  recovery: "agent_master",
  default: "default",
  agent: "agent",
  registration: "config_file_service_registration",
  dns: "dns",
};
const kinds = Object.keys(fields) as readonly AgentTokenKind[];

export class AgentTokens implements AgentTokensApi {
  readonly #options: AgentTokensOptions;
  #overrides: Secrets = new Map();
  #issued = "";
  /** Settles when the last `set` has ended. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: AgentTokensOptions) {
    this.#options = options;
  }

  /** Reads the file. Rejects with `config-invalid` if it is corrupt. */
  async load(): Promise<void> {
    const { config, files, logger } = this.#options;
    const content = config().persistsTokens ? await files.get(fileName) : undefined;
    if (content === undefined) return;
    this.#overrides = parseTokensFile(content);
    for (const kind of this.#overrides.keys()) {
      if (config().tokens[kind] === "") continue;
      const warning = "token present in both the configuration and persisted token store, using the persisted token";
      logger.log("warn", `"${fields[kind]}" ${warning}`);
    }
  }

  /** A token that a reload has changed replaces one that was set, unless that one is persisted. */
  onReloaded(before: AclConfig): void {
    const { tokens, persistsTokens } = this.#options.config();
    this.#overrides = new Map(
      [...this.#overrides].filter(([kind, secret]) => tokens[kind] === before.tokens[kind] || (persistsTokens && secret !== "")),
    );
  }

  get(kind: AgentTokenKind): string {
    const secret = this.#overrides.get(kind) ?? this.#options.config().tokens[kind];
    if (secret !== "" || !fallingBack.has(kind)) return secret;
    return (kind !== "registration" && this.#issued) || this.get("default");
  }

  adopt(secret: string): void {
    if (secret === this.#issued) return;
    this.#issued = secret;
    this.#options.onSet();
  }

  toSend(given: string | undefined): string {
    const secret = given || this.get("default");
    if (this.#options.config().isEnabled && isRecoveryToken(this, secret)) throw unknownTokenError();
    return secret;
  }

  set(kind: AgentTokenKind, secret: string): Promise<void> {
    const { config, files, onSet } = this.#options;
    const turn = this.#last.then(async () => {
      const overrides = new Map(this.#overrides).set(kind, secret);
      if (config().persistsTokens) await files.put(fileName, encodeFile(overrides));
      this.#overrides = overrides;
      onSet();
    });
    this.#last = turn.catch(() => undefined); // the caller gets the error
    return turn;
  }
}

function encodeFile(secrets: Secrets): Bytes {
  const named = Object.fromEntries(kinds.map((kind) => [fields[kind], secrets.get(kind) || undefined]));
  // Each version of Consul finds the recovery token under the name that it knows.
  return utf8(JSON.stringify({ ...named, agent_recovery: named["agent_master"] }));
}

/** Throws `config-invalid`. */
export function parseTokensFile(content: Bytes): Secrets {
  const json = fileText(content, `the file ${fileName} in the data directory`);
  try {
    const found = parseJsonFile(json) as Record<string, unknown>;
    found["agent_master"] ||= found["agent_recovery"]; // its name since Consul 1.11
    const secrets = new Map<AgentTokenKind, string>();
    for (const kind of kinds) {
      const secret = found[fields[kind]];
      if (typeof secret === "string" && secret !== "") secrets.set(kind, secret);
    }
    return secrets;
  } catch (error) {
    const problem = error instanceof JsonError ? error.message : "it is not a JSON object";
    const message = `Cannot read ${fileName} in the data directory: ${problem}. Move it aside, and set the agent's tokens again`;
    throw new AgentError("config-invalid", { message });
  }
}
