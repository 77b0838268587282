/** The agent's own tokens: those of the configuration, and those that were set since. */
import type { AgentTokensApi } from "../api/acl.ts";
import type { AclConfig, AgentTokenKind } from "../config/acl.ts";

const fallingBack: ReadonlySet<AgentTokenKind> = new Set(["agent", "dns", "registration"]);

export class AgentTokens implements AgentTokensApi {
  readonly #config: () => AclConfig;
  readonly #overrides = new Map<AgentTokenKind, string>();

  constructor(config: () => AclConfig) {
    this.#config = config;
  }

  get(kind: AgentTokenKind): string {
    const secret = this.#overrides.get(kind) ?? this.#config().tokens[kind];
    return secret === "" && fallingBack.has(kind) ? this.get("default") : secret;
  }

  async set(kind: AgentTokenKind, secret: string): Promise<void> {
    this.#overrides.set(kind, secret);
  }
}
