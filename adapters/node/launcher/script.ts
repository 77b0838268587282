/** Both ways to start a short command, with a heap image and without, share these steps. */
import type Module from "node:module";

/** The exports of adapters/node/commands.ts. */
interface Commands {
  run(): void;
  rehearse(): Promise<void>;
}

type CommandsScript = (require: (name: string) => object, filename: string) => Commands;

/**
 * Evaluates dist/commands.cjs. The script imports more of Node than one command uses, and
 * node:crypto alone takes 5 ms. So each module is loaded when it is first used.
 */
export function evaluate(script: CommandsScript, file: string, modules: typeof Module): Commands {
  const load = modules.createRequire(file);
  const requireAtFirstUse = (name: string): object =>
    name === "node:module"
      ? modules
      : new Proxy({}, { get: (_, key) => load(name)[key], ownKeys: () => Object.keys(load(name)) });
  return script(requireAtFirstUse, file);
}

/** Undoes the changes that launcher.sh has made for the start of Node. */
export function restoreEnvironment(): void {
  const { CONSUL_SHORT_COMMAND: extraCertificates } = process.env;
  for (const name of ["CONSUL_SHORT_COMMAND", "CONSUL_MISSING_IMAGE", "CONSUL_FOUND_NODE"]) delete process.env[name];
  if (extraCertificates) process.env["NODE_EXTRA_CA_CERTS"] = extraCertificates;
}
