/** The fields of commands that had other names, or were missing. */
import type { Command } from "../model/commands.ts";
import { migrateCa } from "./ca.ts";
import { renameField } from "./rename-field.ts";

/** Returns a command in today's form as it is. This runs for each entry of the log. */
export function migrateCommand(stored: Command): Command {
  const command = "premises" in stored ? renameField(stored, "premises", "preconditions") : stored;
  switch (command.kind) {
    case "barrier":
      return renameField(command, "office", "leadership");
    case "inviteCreate":
      return renameField(command, "terms", "options");
    case "caCreate":
      return migrateCa(command);
    default:
      return command;
  }
}
