/** Makes the first management token, and another one for an operator who has lost it. */
import { type AclCommand, bootstrapFault, refused, type ServerContext } from "../../../core/agent/extension.ts";
import { AgentError, emptyBytes, type Logger, messageOf, text } from "../../../core/plugin/mod.ts";
import { managementToken, type RecordOptions } from "../records.ts";
import { checkChosenId } from "./tokens.ts";

export interface BootstrapOptions extends RecordOptions {
  readonly files: ServerContext["files"];
  readonly routine: { initialise(): Promise<void> };
  readonly logger: Logger;
}

/** The reset index in this file proves access to the leader's data directory. */
const resetFile = "acl-bootstrap-reset";

/** Runs at the leader, and returns the accessor. Anybody may ask, so a refusal writes nothing. */
export async function bootstrap(
  options: BootstrapOptions,
  secret: string,
  write: (command: AclCommand) => Promise<unknown>,
): Promise<string> {
  const { catalog, files, logger } = options;
  // A stranger must not overtake the management token of the configuration at a new leader.
  await options.routine.initialise();
  const resetIndex = catalog.evaluate<"aclResetIndex">({ kind: "aclResetIndex" }).answer;
  if (resetIndex !== 0) {
    const given = Number.parseInt(text((await files.get(resetFile)) ?? emptyBytes), 10) || 0;
    const fault = bootstrapFault(given, resetIndex);
    if (given === 0) throw new AgentError("permission-denied", { message: fault });
    if (given !== resetIndex) throw refused(fault);
  }
  checkChosenId(options, "SecretID", secret);
  const token = managementToken(options, { description: "Bootstrap Token (Global Management)", secret });
  await write({ kind: "aclBootstrap", token, resetIndex });
  logger.log("info", "ACL bootstrap completed", { accessorID: token.id });
  // The index in the file is spent. An error here must not cost the operator the new secret.
  await files
    .delete(resetFile)
    .catch((error: unknown) => logger.log("warn", "failed to remove bootstrap file", { error: messageOf(error) }));
  return token.id;
}
