/** Makes the first management token, and another one for an operator who has lost it. */
import { bootstrapFault } from "../../catalog/acl.ts";
import type { AclCommand } from "../../catalog/acl-records.ts";
import { refused } from "../../endpoints/method.ts";
import type { Logger, Storage } from "../../ports/mod.ts";
import { emptyBytes, text } from "../../types/bytes.ts";
import { AgentError, messageOf } from "../../types/errors.ts";
import { type Ground, managementToken } from "./records.ts";
import { checkChosenId } from "./tokens.ts";

export interface BootstrapGround extends Ground {
  readonly storage: Pick<Storage, "files">;
  readonly aclDuties: { initialise(): Promise<void> };
  readonly logger: Logger;
}

/** The reset index in this file proves access to the leader's data directory. */
const resetFile = "acl-bootstrap-reset";

/** Runs at the leader, and returns the accessor. Anybody may ask, so a refusal writes nothing. */
export async function bootstrap(
  ground: BootstrapGround,
  secret: string,
  write: (command: AclCommand) => Promise<unknown>,
): Promise<string> {
  const { catalog, storage, logger } = ground;
  // A stranger must not overtake the management token of the configuration at a new leader.
  await ground.aclDuties.initialise();
  const resetIndex = catalog.evaluate<"aclResetIndex">({ kind: "aclResetIndex" }).answer;
  if (resetIndex !== 0) {
    const given = Number.parseInt(text((await storage.files.get(resetFile)) ?? emptyBytes), 10) || 0;
    const fault = bootstrapFault(given, resetIndex);
    if (given === 0) throw new AgentError("permission-denied", { message: fault });
    if (given !== resetIndex) throw refused(fault);
  }
  checkChosenId(ground, "SecretID", secret);
  const token = managementToken(ground, { description: "Bootstrap Token (Global Management)", secret });
  await write({ kind: "aclBootstrap", token, resetIndex });
  logger.log("info", "ACL bootstrap completed", { accessorID: token.id });
  // The index in the file is spent. An error here must not cost the operator the new secret.
  await storage.files
    .delete(resetFile)
    .catch((error: unknown) => logger.log("warn", "failed to remove bootstrap file", { error: messageOf(error) }));
  return token.id;
}
