/** A user's directory, with a shell that knows `consul`. */
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { consulPath, type RunningAgent, run, temporaryFolder } from "./program.ts";

export function folderWith(files: Readonly<Record<string, string>>) {
  const cwd = temporaryFolder();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true, mode: 0o755 });
    writeFileSync(join(cwd, name), text, { mode: 0o644 });
  }
  mkdirSync(join(cwd, "bin"));
  symlinkSync(consulPath, join(cwd, "bin/consul"));

  /** With `agent`, the line reaches that agent instead of Consul's default ports. */
  function sh(line: string, agent?: RunningAgent) {
    const { http = 8500, dns = 8600 } = agent?.ports ?? {};
    const env = { PATH: `${cwd}/bin:${process.env["PATH"]}`, CONSUL_HTTP_ADDR: `127.0.0.1:${http}` };
    const script = line.replaceAll("localhost:8500", env.CONSUL_HTTP_ADDR).replaceAll("-p 8600", `-p ${dns}`);
    return run("sh", ["-ec", script], { cwd, env });
  }
  return { cwd, sh };
}
