/**
 * One probe script runs under Proconsul and under Consul: as a check, as the handler of an agent's
 * watch and of `consul watch`, and as the job of `consul exec` and `consul lock`. It must see the
 * same, except for `intendedDifferences`, which tests/interop/README.md explains.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { until } from "../support/group.ts";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, RunningAgent, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";
import { findPeer } from "./peers.ts";

const found = findPeer("consul");
const real = "path" in found ? found.path : "";
const skip = "missing" in found ? found.missing : process.platform !== "linux" && "the probe reads /proc";

const roles = ["check", "agent-watch", "watch", "exec", "lock"] as const;
type Role = (typeof roles)[number];
type Facts = Readonly<Record<string, string | undefined>>;

/** For each fact that differs, what the probe sees under Proconsul. */
const intendedDifferences: Readonly<Record<Role, Facts>> = {
  check: { session: "own" },
  "agent-watch": { group: "own", session: "own" },
  watch: {},
  exec: { group: "own", session: "own" },
  lock: { group: "own", session: "own", "variable CONSUL_LOCK_FENCE": "a number" },
};

/**
 * Writes one line "fact: value" for each fact to the file ROLE, at its first run. The program that
 * it leaves behind prints when the test creates the file "go". Not so as a check, which Consul
 * would let time out.
 */
const probe = String.raw`
role=$1
[ -e "$role" ] && exit
descriptors() {
  for path in /proc/$$/fd/*; do
    # This shell has the script open. Deno leaves a second descriptor for each pipe.
    [ "$path" -ef probe ] && continue
    [ "$CONSUL_RUNTIME" = deno ] && { [ "$path" -ef /proc/$$/fd/0 ] || [ "$path" -ef /proc/$$/fd/1 ]; } && continue
    basename "$path"
  done | xargs
}
facts() {
  printf 'arguments: '; printf '%s\0' "$@" | od -An -v -tx1 | tr -d '\n'; echo
  echo "folder: $(pwd -P | sed "s|^$PROBE_FOLDER|the parent's|")"
  echo "umask: $(umask)"
  read -r _ _ _ _ group session _ </proc/$$/stat
  [ "$group" = $$ ] && echo "group: own" || echo "group: shared"
  [ "$session" = $$ ] && echo "session: own" || echo "session: shared"
  # The C library keeps the signals from 32 on for itself.
  for mask in SigBlk SigIgn; do
    echo "$mask: $(( 0x$(sed -n "s/^$mask:\t//p" /proc/self/status) & 0x7fffffff ))"
  done
  echo "descriptors: $(descriptors)"
  for n in 0 1 2; do
    echo "kind of $n: $(stat -L -c %F /proc/$$/fd/$n)"
    echo "$n is non-blocking: $(( $(sed -n 's/^flags:\t//p' /proc/$$/fdinfo/$n) & 04000 ))"
  done
  [ /proc/$$/fd/1 -ef /proc/$$/fd/2 ] && echo "outputs: one" || echo "outputs: two"
  tr '\n\0' ' \n' </proc/$$/environ | sed -E "s|$PROBE_FOLDER|FOLDER|; s/^(CONSUL_(INDEX|LOCK_FENCE|HTTP_ADDR))=.*[0-9]$/\1=a number/; s/^([^=]*)=/variable \1: /"
}
(facts "$@" >"$role.part")
echo "input: $(cat /dev/stdin 2>&1)" >>"$role.part"
for n in 1 2 3; do echo "out $n" >>/dev/stdout; echo "err $n" >>/dev/stderr; done
[ "$role" = check ] || { until [ -e go ] || [ ! -e probe ]; do sleep 0.1; done; echo late && echo late >&2 && touch "$role.survived"; } &
mv "$role.part" "$role"
`;

const oddArguments = ["", "a  b", "$HOME `id` *", "'\"\\", "line\nbreak", "-n", "é中\uFFFD"];

/**
 * Closes the descriptors that the test has inherited. scripts/consul is a script of sh, so both
 * implementations get their environment from sh.
 */
const wrapperOf = (program: string): string => `#!/bin/bash
umask 027
for n in $(ls /proc/$$/fd); do [ $n -le 2 ] || [ $n = 255 ] || exec {n}>&-; done
exec /bin/sh -c 'exec "$0" "$@"' '${program}' "$@"
`;

/** An agent of one implementation, which runs the probe in all roles. */
async function startProbes(program: string) {
  const folder = temporaryFolder();
  writeFileSync(join(folder, "probe"), probe);
  const argsOf = (role: Role): string[] => ["/bin/sh", "probe", role, ...oddArguments];
  const config = {
    enable_local_script_checks: true,
    disable_remote_exec: false,
    checks: [{ name: "probe", args: argsOf("check"), interval: "1s" }],
    watches: [{ type: "key", key: "missing", args: argsOf("agent-watch") }],
  };
  writeFileSync(join(folder, "config.json"), JSON.stringify(config));

  const command = join(folder, "consul");
  writeFileSync(command, wrapperOf(program), { mode: 0o755 });
  const env = { PROBE_FOLDER: folder, PROBE_EMPTY: "", PROBE_TEXT: "a=b\né" };
  const args = ["-dev", "-config-file=config.json", "-grpc-port=-1"];
  const agent = await RunningAgent.start({ command, args, env, cwd: folder, ready: /Synced check/ });
  // `consul exec` and `consul lock` create a session, which needs this check of the leader.
  await until<{ CheckID: string }[]>(agent.ports.http, "/v1/health/state/passing", (checks) =>
    checks.some(({ CheckID }) => CheckID === "serfHealth"),
  );

  const start = (name: string, words: readonly string[]) => {
    const stdout = openSync(join(folder, `${name}.stdout`), "a");
    const stderr = openSync(join(folder, `${name}.stderr`), "a");
    const child = spawn(command, words, {
      cwd: folder,
      env: { ...process.env, ...env, CONSUL_HTTP_ADDR: `127.0.0.1:${agent.ports.http}` },
      stdio: ["ignore", stdout, stderr],
    });
    for (const descriptor of [stdout, stderr]) closeSync(descriptor);
    return child;
  };
  const commands = [
    start("watch", ["watch", "-type=key", "-key=missing", "-shell=false", ...argsOf("watch")]),
    start("exec", ["exec", "-shell=false", "-wait=60s", ...argsOf("exec")]),
    start("lock", ["lock", "-shell=false", "probe", ...argsOf("lock")]),
  ];

  const read = async (name: string): Promise<string> => {
    await waitFor(
      async () => existsSync(join(folder, name)),
      Boolean,
      () => `no file ${name}:\n${agent.output}`,
    );
    return readFileSync(join(folder, name), "utf8");
  };
  const stop = async (): Promise<void> => {
    writeFileSync(join(folder, "go"), "");
    for (const child of commands) child.kill("SIGKILL");
    await agent.stop();
  };
  return { folder, agent, start, read, stop };
}

type Probes = Awaited<ReturnType<typeof startProbes>>;

async function factsOf(probes: Probes, role: Role): Promise<Facts> {
  const lines = (await probes.read(role)).split("\n").filter((line) => line !== "");
  return Object.fromEntries(lines.map((line) => line.split(/: (.*)/s)));
}

describe("programs that Proconsul and Consul start", { skip }, () => {
  let ours: Probes;
  let theirs: Probes;
  before(async () => {
    [ours, theirs] = await Promise.all([startProbes(consulPath), startProbes(real)]);
  });
  after(() => Promise.all([ours?.stop(), theirs?.stop()]));

  for (const role of roles)
    it(`a program sees the same streams, environment, signals and arguments as under Consul: ${role}`, async () => {
      const [actual, expected] = await Promise.all([factsOf(ours, role), factsOf(theirs, role)]);
      for (const [fact, value] of Object.entries(intendedDifferences[role])) assert.notEqual(expected[fact], value, fact);
      assert.deepEqual(actual, { ...expected, ...intendedDifferences[role] });
    });

  it("a program's standard output and standard error arrive in order, and apart where Consul keeps them apart", async () => {
    for (const { read } of [theirs, ours]) {
      const hasAll = (output: string): boolean => output.includes("err 3");
      const streamed = await waitFor(() => read("exec.stdout"), hasAll);
      assert.deepEqual(streamed.match(/(?:out|err) \d/g), ["out 1", "err 1", "out 2", "err 2", "out 3", "err 3"]);
      for (const name of ["watch", "lock"]) {
        assert.equal(await read(`${name}.stdout`), "out 1\nout 2\nout 3\n");
        assert.equal(await read(`${name}.stderr`), "err 1\nerr 2\nerr 3\n");
      }
    }
  });

  it("a program that a handler or a job leaves behind survives its next log line, as under Consul", async () => {
    // Proconsul's agent no longer waits for the output by the time that it reports the job's end.
    await waitFor(
      () => ours.read("exec.stdout"),
      (output) => output.includes("finished with exit code 0"),
    );
    for (const { folder, read } of [theirs, ours]) {
      writeFileSync(join(folder, "go"), "");
      for (const role of roles) if (role !== "check") await read(`${role}.survived`);
    }
  });

  for (const signal of ["INT", "TERM"] as const)
    it(`\`consul watch\` exits with 0 at SIG${signal}, as Consul's does, and forwards it to its handler`, async () => {
      const handler = `trap 'touch ${signal}.handled; exit 3' ${signal}; touch ${signal}.ready; until [ ! -e probe ]; do sleep 0.1; done`;
      for (const { start, read } of [theirs, ours]) {
        const watch = start(signal, ["watch", "-type=nodes", "-shell=false", "/bin/sh", "-c", handler]);
        await read(`${signal}.ready`);
        watch.kill(`SIG${signal}`);
        assert.deepEqual(await once(watch, "exit"), [0, null]);
      }
      // Consul often exits before it has forwarded the signal.
      await ours.read(`${signal}.handled`);
    });
});
