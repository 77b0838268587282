/**
 * What `consul agent` prints besides its log: the banner, progress, and failures of the log itself.
 * With `log_json`, each of these is a JSON line, too. No log level hides them.
 */

import type { AgentConfig } from "../../core/config/config.ts";
import type { Stdio } from "../../core/ports/stdio.ts";
import type { LogLevel } from "../../core/ports/telemetry.ts";
import type { RootLogger } from "../ports/portable/telemetry/logger.ts";
import { banner, bannerFields } from "./banner.ts";

export class AgentOutput {
  readonly #host: Pick<Stdio, "stdout" | "stderr">;
  readonly #logger: RootLogger;
  readonly #runtimeName: string;
  #isJson = false;

  constructor({
    name,
    host,
    logger,
  }: { readonly name: string; readonly host: Pick<Stdio, "stdout" | "stderr">; readonly logger: RootLogger }) {
    this.#runtimeName = name;
    this.#host = host;
    this.#logger = logger;
  }

  get isJson(): boolean {
    return this.#isJson;
  }

  /** Also sets the format of the log. */
  setJson(isJson: boolean): void {
    this.#isJson = isJson;
    this.#logger.setJson(isJson);
  }

  printProgress(sentence: string): void {
    this.#host.stdout(this.#isJson ? this.#line("info", sentence) : `==> ${sentence}\n`);
  }

  printBanner(config: AgentConfig, nodeId: string): void {
    this.#host.stdout(
      this.#isJson
        ? this.#line("info", "Agent configuration", bannerFields(config, nodeId, this.#runtimeName))
        : banner(config, nodeId, this.#runtimeName),
    );
  }

  /** Writes `text` to standard output, and ends the line. */
  stdout(level: LogLevel, text: string): void {
    this.#host.stdout(this.#isJson ? this.#line(level, text) : `${text}\n`);
  }

  /** Writes `text` to standard error, and ends the line. */
  stderr(level: LogLevel, text: string): void {
    this.#host.stderr(this.#isJson ? this.#line(level, text) : `${text}\n`);
  }

  #line(level: LogLevel, message: string, fields?: Readonly<Record<string, unknown>>): string {
    return `${this.#logger.line(level, "agent", message, fields)}\n`;
  }
}
