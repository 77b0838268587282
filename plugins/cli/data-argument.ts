/** Reads the DATA argument of several commands: the data itself, @file, or - for standard input. */

import { messageOf } from "../../core/errors/errors.ts";
import { type Bytes, utf8 } from "../../core/values/bytes.ts";
import { CommandError } from "./command.ts";
import type { CliContext } from "./context.ts";

/** The maximum length of standard input. It leaves room for the import of a large tree. */
const stdinBytesMax = 512 * 1024 * 1024;

/** Rejects with `CommandError` ("Error! Failed to read file: …"). */
export async function readDataArgument(context: CliContext, argument: string, prefix = "Error!"): Promise<Bytes> {
  try {
    if (argument === "-") return await context.host.stdin(stdinBytesMax);
    if (argument.startsWith("@")) return await context.host.readFile(argument.slice(1));
  } catch (error) {
    throw new CommandError(`${prefix} Failed to read ${argument === "-" ? "stdin" : "file"}: ${messageOf(error)}`);
  }
  return utf8(argument);
}
