import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { delimiter, join } from "node:path";
import { text, utf8 } from "../../core/base/bytes.ts";
import type { CommandLine, ProcessCommand, ProcessResult } from "../../core/ports/process-runner.ts";
import { script, scriptLine } from "../support/child-script.ts";
import { assert, describe, itExceptOn, noSignals } from "../support/harness.ts";
import { temporaryFolder } from "../support/system.ts";
import { ample, claim, type Subject } from "./subject.ts";

const isWindows = process.platform === "win32";
const noPipes = { win32: "Windows has no /dev", darwin: "only Linux needs and gets real pipes" };
const said = (result: ProcessResult): string => (result.kind === "failed" ? result.error.message : text(result.output).trim());

/** A program that holds a connection for as long as it lives. */
async function observedProgram() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const started = once(server, "connection").finally(() => server.close()) as Promise<[Socket]>;
  const ended = started.then(([socket]) => new Promise((resolve) => socket.on("error", resolve).on("close", resolve).resume()));
  const source = `(await import("node:net")).connect(${(server.address() as AddressInfo).port}, "127.0.0.1").resume();`;
  return { source, started, ended };
}

/** Returns a folder with the shell script or batch file `name`, which prints its arguments. */
function folderWithProgram(name = "print-args"): string {
  const folder = temporaryFolder();
  const line = scriptLine("out(JSON.stringify(process.argv.slice(2))); process.exitCode = 2;");
  // As npm does, this writes both.
  writeFileSync(join(folder, name), `#!/bin/sh\n${line} "$@"`, { mode: 0o755 });
  writeFileSync(join(folder, `${name}.cmd`), `@${line} %*\r\n`);
  return folder;
}

export function processesContract(subject: Subject<"processes">): void {
  const { processes, clock } = subject.runtime;
  const run = (argv: CommandLine, options: Partial<ProcessCommand> = {}, cancel?: AbortSignal): Promise<ProcessResult> =>
    processes.run({ argv, env: {}, timeout: ample, outputBytesMax: 4096, ...options }, cancel);
  const runScript = (source: string, options: Partial<ProcessCommand> = {}, cancel?: AbortSignal): Promise<ProcessResult> =>
    run(script(source), options, cancel);

  describe(`processes of ${subject.name}`, () => {
    claim(subject, "Processes.run returns the exit code with stdout and stderr combined", async () => {
      const result = await runScript(`out("out\\n"); err("err\\n"); process.exitCode = 3;`);
      assert.equal(result.kind, "exited");
      if (result.kind !== "exited") return;
      assert.equal(result.code, 3);
      assert.deepEqual(text(result.output).split("\n").sort(), ["", "err", "out"]);
      assert.equal(result.outputBytesTotal, 8);
    });

    claim(subject, "Processes.run returns stderr separately when errorBytesMax is set", async () => {
      const result = await runScript(`out("out\\n"); err("an error\\n");`, { errorBytesMax: 6 });
      assert.ok(result.kind === "exited" && result.errors !== undefined);
      assert.deepEqual([text(result.output), result.outputBytesTotal, text(result.errors)], ["out\n", 4, "error\n"]);
    });

    claim(subject, "Processes.run keeps the last outputBytesMax bytes of output and counts all of them", async () => {
      const result = await runScript(`for (let i = 0; i < 2000; i++) out("line " + i + "\\n");`, { outputBytesMax: 20 });
      assert.equal(result.kind, "exited");
      if (result.kind !== "exited") return;
      assert.equal(text(result.output), "line 1998\nline 1999\n");
      assert.equal(result.outputBytesTotal, 18_890);
    });

    claim(subject, "Processes.run adds variables to the agent's environment and feeds stdin", async () => {
      const result = await runScript(`out(await input() + process.env.GREETING + " " + process.env.PATH + "\\n");`, {
        env: { GREETING: "hello" },
        stdin: utf8("fed "),
      });
      assert.equal(result.kind === "exited" && text(result.output), `fed hello ${process.env["PATH"]}\n`);
    });

    claim(subject, "Processes.run gives the command EOF when there is no stdin", async () => {
      assert.equal((await runScript("await input();")).kind, "exited");
    });

    claim(
      subject,
      "Processes.run ends a command with a background child at the timeout, and returns its output so far",
      async () => {
        // If it were not killed, this command would run longer than any test may. So would its
        // child, which holds the output open.
        const source = `background(${JSON.stringify(script("stay();"))}); out("begun\\n"); stay();`;
        // On a slow machine, the timeout may be over before the command has printed anything.
        for (let timeout = 100, output = ""; output === ""; timeout *= 4) {
          const result = await runScript(source, { timeout });
          assert.ok(result.kind === "timeout");
          output = text(result.output);
          assert.ok(output === "" || output === "begun\n");
        }
      },
    );

    claim(subject, "Processes.run returns at the timeout although a detached child keeps printing", async () => {
      // It ends when the output is closed.
      const printer = script('process.stdout.on("error", () => process.exit()); setInterval(() => out("more"), 200);');
      assert.equal((await runScript(`background(${JSON.stringify(printer)}, true);`, { timeout: 500 })).kind, "timeout");
    });

    claim(subject, "Processes.run ends a descendant whose parent has exited when it is cancelled", async () => {
      const orphan = await observedProgram();
      const next = await observedProgram();
      const cancel = new AbortController();
      const line = `${scriptLine(`background(${JSON.stringify(script(orphan.source))});`)} && ${scriptLine(next.source)}`;
      const running = run({ line, shell: "system" }, {}, cancel.signal);
      await Promise.all([orphan.started, next.started]);
      cancel.abort();
      await Promise.all([running, orphan.ended, next.ended]);
    });

    claim(subject, "Processes.start kills the programs of a shell together with it", async () => {
      const program = await observedProgram();
      const argv = { line: `${scriptLine(program.source)} && echo done`, shell: "system" } as const;
      const running = processes.start({ argv, env: {}, stdin: "none", output: async () => {} });
      await program.started;
      running.signal("SIGKILL");
      await Promise.all([running.ended, program.ended]);
    });

    claim(subject, "Processes.run passes a line with quotes and operators to the shell unchanged", async () => {
      const line = `${scriptLine("out(process.argv[2]);")} "a  & b" && echo c`;
      assert.equal(said(await run({ line, shell: "system" })), "a  & bc");
    });

    claim(subject, "Processes.run takes $SHELL for the user's shell only", async () => {
      const before = process.env["SHELL"];
      process.env["SHELL"] = join(folderWithProgram(), "print-args");
      const results = (["user", "system"] as const).map((shell) => run({ line: "echo a", shell }));
      const outputs = (await Promise.all(results)).map(said);
      if (before === undefined) delete process.env["SHELL"];
      else process.env["SHELL"] = before;
      assert.deepEqual(outputs, ['["-c","echo a"]', "a"]);
    });

    claim(subject, "Processes.run finds a script in PATH, and passes each argument unchanged or refuses it", async () => {
      const env = { PATH: folderWithProgram() + delimiter + process.env["PATH"] };
      const args = ["a b", "", "&echo x", "a|b", "^", "(<>)", "!PATH!", "a=b;c,d", "C:\\a b\\"];
      args.push('"&echo x', "%PATH%", "http://a/b%20c%20d", '{"a":"b \\" c"}');
      const result = await run(["print-args", ...args], { env });
      assert.deepEqual([said(result), result.kind === "exited" && result.code], [JSON.stringify(args), 2]);
      assert.match(said(await run(["print-args", "a\nb"], { env })), isWindows ? /line break/ : /^\["a\\nb"\]$/);
    });

    claim(subject, "Processes.run keeps the quotes of a line for a shell that the command names itself", async () => {
      const line = `${scriptLine("out(process.argv[2]);")} "a  b"`;
      assert.equal(said(await run(isWindows ? ["cmd", "/C", line] : ["sh", "-c", line])), "a  b");
    });

    claim(subject, "Processes.run passes a path and arguments with spaces through a shell that the command names", async () => {
      const file = join(folderWithProgram("print args"), "print args");
      const result = await run([...(isWindows ? (["cmd", "/c"] as const) : (["sh"] as const)), file, "c d", "", "e &f"]);
      assert.equal(said(result), '["c d","","e &f"]');
    });

    claim(subject, "Processes.run never lets a shell open a file that is no program", async () => {
      const folder = temporaryFolder();
      for (const name of ["job.sh", "task.js"]) writeFileSync(join(folder, name), "");
      const env = { PATH: folder + delimiter + process.env["PATH"], PATHEXT: ".EXE;.JS" };
      const shell = isWindows ? (["cmd", "/d", "/c"] as const) : (["sh", "-c"] as const);
      for (const line of ["job.sh", "task", "call job.sh", "echo a 2>&1 && job.sh b"])
        for (const argv of [{ line, shell: "system" }, [...shell, line]] as const)
          assert.match(said(await run(argv, { env })), isWindows ? /Name its interpreter/ : /denied|not found/, line);
      assert.match(said(await run({ line: 'echo "a & job.sh b"', shell: "system" }, { env })), /a & job/);
    });

    claim(subject, "Processes.run finds a program of the current folder only by its path", async () => {
      const before = process.cwd();
      process.chdir(folderWithProgram());
      const results = await Promise.all([run(["print-args"]), run(["./print-args"])]);
      process.chdir(before);
      assert.deepEqual(
        results.map(({ kind }) => kind),
        ["failed", "exited"],
      );
    });

    claim(subject, "Processes.run reports all bits of an exit code that the system keeps", async () => {
      const result = await run({ line: "exit 256", shell: "system" });
      assert.equal(result.kind === "exited" && result.code, isWindows ? 256 : 0);
    });

    claim(subject, "Processes.run compares the names of variables as the system does", async () => {
      process.env["TEST_CASE"] = "inherited";
      const result = await runScript("out(process.env.TEST_CASE);", { env: { test_case: "added" } });
      delete process.env["TEST_CASE"];
      assert.equal(said(result), isWindows ? "added" : "inherited");
    });

    claim(subject, "Processes.start tells a program that the shell did not find from one that failed", async () => {
      const ends = ["no-such-command-here a", "exit 1", scriptLine("process.exit(1);")].map(
        (line) => processes.start({ argv: { line, shell: "system" }, env: {}, stdin: "none", output: async () => {} }).ended,
      );
      assert.deepEqual(
        (await Promise.all(ends)).map((end) => end.kind === "exited" && end.code),
        [isWindows ? 9009 : 127, 1, 1],
      );
    });

    claim(subject, "Processes.run fails with `context canceled` when it is cancelled", async () => {
      const controller = new AbortController();
      const running = runScript("stay();", { timeout: 2 * ample }, controller.signal);
      controller.abort();
      const result = await running;
      assert.equal(result.kind === "failed" && result.error.message, "context canceled");
    });

    itExceptOn(noPipes, "Processes.run lets a script open /dev/stdin, /dev/stdout and /dev/stderr", async () => {
      const argv = ["/bin/sh", "-ec", "cat /dev/stdin >/dev/stdout; echo error >/dev/stderr"] as const;
      const result = await run(argv, { stdin: utf8("input"), errorBytesMax: 100 });
      assert.ok(result.kind === "exited" && result.errors !== undefined);
      assert.deepEqual([result.code, text(result.output), text(result.errors)], [0, "input", "error\n"]);
    });

    claim(subject, "Processes.run feeds an input that is larger than a pipe, and lets a command ignore it", async () => {
      const stdin = new Uint8Array(4_000_000).fill(97);
      assert.equal(said(await runScript("out(String((await input()).length));", { stdin })), "4000000");
      assert.equal(said(await runScript('out("ignored");', { stdin })), "ignored");
    });

    claim(
      subject,
      "Processes.run with mayLeavePrograms returns although a program that is left behind keeps printing",
      async () => {
        const program = await observedProgram();
        // At its first input from the test, it writes more than any buffer holds, and then answers.
        const answer = `.on("data", function () { process.stdout.write(new Uint8Array(4e6), (error) => this.end(String(error ?? "alive"))); })`;
        const source = `setInterval(() => process.stdout.write("log"), 100).unref(); ${program.source.replace(".resume()", answer)}`;
        const result = await runScript(`background(${JSON.stringify(script(source))});`, { mayLeavePrograms: true });
        assert.equal(result.kind, "exited");

        const [socket] = await program.started;
        socket.write("go");
        assert.equal(String((await once(socket, "data"))[0]), "alive");
      },
    );

    itExceptOn(noPipes, "Processes.run with mayLeavePrograms feeds all input to a program that is left behind", async () => {
      const program = await observedProgram();
      // It reads its input only when the test asks for the size.
      const answer = `.on("data", async function () { this.end(String((await input()).length)); })`;
      const reader = scriptLine(program.source.replace(".resume()", answer));
      const argv = ["/bin/sh", "-c", `exec 3<&0; ${reader} <&3 &`] as const;
      const result = await run(argv, { stdin: new Uint8Array(4_000_000).fill(97), mayLeavePrograms: true });
      assert.equal(result.kind, "exited");

      const [socket] = await program.started;
      socket.write("go");
      assert.equal(String((await once(socket, "data"))[0]), "4000000");
    });

    itExceptOn(noSignals, "Processes.run reports the signal that ended the command", async () => {
      const result = await run(["/bin/sh", "-c", "kill -TERM $$"]);
      assert.equal(result.kind === "signalled" && result.signal, "SIGTERM");
    });

    claim(subject, "Processes.run fails with Go's message for a missing or non-executable program", async () => {
      const unknown = await run(["no-such-command-here"]);
      assert.equal(
        unknown.kind === "failed" && unknown.error.message,
        'exec: "no-such-command-here": executable file not found in $PATH',
      );
      const missing = await run(["/no/such/file"]);
      assert.equal(missing.kind === "failed" && missing.error.message, "fork/exec /no/such/file: no such file or directory");
      const file = join(temporaryFolder(), "check.ps1");
      writeFileSync(file, "");
      const message = said(await run([file]));
      assert.ok(
        message.startsWith(`fork/exec ${file}: ${isWindows ? "the program is not an .exe" : "permission denied"}`),
        message,
      );
      assert.match(said(await run({ line: `"${file}" a`, shell: "system" })), isWindows ? /Name its interpreter/ : /denied/);
    });

    itExceptOn(noSignals, "Processes.start streams stdout and stderr, delivers a signal and reports the exit code", async () => {
      const printed: string[] = [];
      let first = (): void => {};
      const begun = new Promise<void>((resolve) => {
        first = resolve;
      });
      const output = async (piece: Uint8Array): Promise<void> => {
        printed.push(text(piece));
        first();
      };
      // The command ends when it receives SIGTERM, which is sent after its first line has arrived.
      const argv = script(
        'process.on("SIGTERM", () => { console.error(process.env.NAME); process.exit(3); }); out("ready\\n"); stay();',
      );
      const running = processes.start({ argv, env: { NAME: "told" }, stdin: "none", output });
      await begun;
      assert.equal(printed.join(""), "ready\n");
      running.signal("SIGTERM");
      assert.deepEqual(await running.ended, { kind: "exited", code: 3 });
      assert.equal(printed.join(""), "ready\ntold\n");
      running.signal("SIGTERM");
    });

    claim(subject, "Processes.start waits for the output callback before it delivers the next chunk", async () => {
      let open = 0;
      let together = 0;
      let bytes = 0;
      const output = async (piece: Uint8Array): Promise<void> => {
        open++;
        together = Math.max(together, open);
        bytes += piece.length;
        await new Promise<void>((resolve) => void clock.after(1, resolve));
        open--;
      };
      const argv = script("out(new Uint8Array(1_000_000));");
      const { ended } = processes.start({ argv, env: {}, stdin: "none", output });
      assert.deepEqual(await ended, { kind: "exited", code: 0 });
      assert.deepEqual([together, bytes], [1, 1_000_000]);
    });

    itExceptOn(noSignals, "Processes.start reports the signal that ended the command", async () => {
      const argv = ["/bin/sh", "-c", "kill -9 $$"] as const;
      const { ended } = processes.start({ argv, env: {}, stdin: "none", output: async () => {} });
      assert.deepEqual(await ended, { kind: "signalled", signal: "SIGKILL" });
    });

    claim(subject, "Processes.start fails with Go's message for a missing program", async () => {
      const running = processes.start({ argv: ["no-such-command-here"], env: {}, stdin: "none", output: async () => {} });
      const end = await running.ended;
      assert.equal(
        end.kind === "failed" && end.error.message,
        'exec: "no-such-command-here": executable file not found in $PATH',
      );
      running.signal("SIGKILL");
    });
  });
}
