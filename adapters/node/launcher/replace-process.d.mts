/**
 * Runs a command, which starts with the full path of a runtime, in the place of this process. Where
 * `process.execve` is missing (Windows, Node before 22.15, Deno), the command is a child that gets
 * this process's signals and IPC messages, and whose exit status becomes that of this process.
 */
export function replaceProcess(command: readonly string[]): Promise<never>;

/** In a child of `replaceProcess`, passes on the one signal that its parent cannot: SIGKILL. */
export function exitWithParent(): void;
