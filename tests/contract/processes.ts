import { text, utf8 } from "../../core/types/bytes.ts";
import type { ProcessCommand, ProcessResult } from "../../core/ports/process-runner.ts";
import { assert, describe } from "../support/harness.ts";
import { ample, claim, type Subject } from "./subject.ts";

export function processesContract(subject: Subject<"processes">): void {
  const { processes, clock } = subject.runtime;
  const run = (
    argv: readonly [string, ...string[]],
    options: Partial<ProcessCommand> = {},
    cancel?: AbortSignal,
  ): Promise<ProcessResult> => processes.run({ argv, env: {}, timeout: ample, outputBytesMax: 4096, ...options }, cancel);
  const shell = (script: string, options: Partial<ProcessCommand> = {}, cancel?: AbortSignal): Promise<ProcessResult> =>
    run(["/bin/sh", "-c", script], options, cancel);

  describe(`processes of ${subject.name}`, () => {
    claim(subject, "Processes.run returns the exit code with stdout and stderr combined", async () => {
      const result = await shell("echo out; echo err >&2; exit 3");
      assert.equal(result.kind, "exited");
      if (result.kind !== "exited") return;
      assert.equal(result.code, 3);
      assert.deepEqual(text(result.output).split("\n").sort(), ["", "err", "out"]);
      assert.equal(result.outputBytesTotal, 8);
    });

    claim(subject, "Processes.run returns stderr separately when errorBytesMax is set", async () => {
      const result = await shell("echo out; echo an error >&2", { errorBytesMax: 6 });
      assert.ok(result.kind === "exited" && result.errors !== undefined);
      assert.deepEqual([text(result.output), result.outputBytesTotal, text(result.errors)], ["out\n", 4, "error\n"]);
    });

    claim(subject, "Processes.run keeps the last outputBytesMax bytes of output and counts all of them", async () => {
      const result = await shell("i=0; while [ $i -lt 2000 ]; do echo line $i; i=$((i+1)); done", { outputBytesMax: 20 });
      assert.equal(result.kind, "exited");
      if (result.kind !== "exited") return;
      assert.equal(text(result.output), "line 1998\nline 1999\n");
      assert.equal(result.outputBytesTotal, 18_890);
    });

    claim(subject, "Processes.run adds variables to the agent's environment and feeds stdin", async () => {
      const result = await shell('cat; echo "$GREETING $PATH"', { env: { GREETING: "hello" }, stdin: utf8("fed ") });
      assert.equal(result.kind === "exited" && text(result.output), `fed hello ${process.env["PATH"]}\n`);
    });

    claim(subject, "Processes.run gives the command EOF when there is no stdin", async () => {
      assert.equal((await shell("cat")).kind, "exited");
    });

    claim(
      subject,
      "Processes.run ends a command with a background child at the timeout, and returns its output so far",
      async () => {
        // If it were not killed, this command would run longer than any test may. So would its
        // child, which holds the output open.
        const script = "echo begun; sleep 86400 & sleep 86400";
        // On a slow machine, the timeout may be over before the command has printed anything.
        for (let timeout = 100, output = ""; output === ""; timeout *= 4) {
          const result = await shell(script, { timeout });
          assert.ok(result.kind === "timeout");
          output = text(result.output);
          assert.ok(output === "" || output === "begun\n");
        }
      },
    );

    // macOS has no program `setsid`.
    if (process.platform !== "darwin")
      claim(subject, "Processes.run returns at the timeout although a setsid child keeps printing", async () => {
        // The loop ends when the output is closed.
        const result = await shell('setsid sh -c "while echo more; do sleep 0.2; done" & echo begun', { timeout: 500 });
        assert.equal(result.kind, "timeout");
      });

    claim(subject, "Processes.run fails with `context canceled` when it is cancelled", async () => {
      const controller = new AbortController();
      const running = shell("sleep 86400", { timeout: 2 * ample }, controller.signal);
      controller.abort();
      const result = await running;
      assert.equal(result.kind === "failed" && result.error.message, "context canceled");
    });

    claim(subject, "Processes.run reports the signal that ended the command", async () => {
      const result = await shell("kill -TERM $$");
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
      const forbidden = await run(["/etc/passwd"]);
      assert.equal(forbidden.kind === "failed" && forbidden.error.message, "fork/exec /etc/passwd: permission denied");
    });

    claim(subject, "Processes.start streams stdout and stderr, delivers a signal and reports the exit code", async () => {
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
      const argv = ["/bin/sh", "-c", 'trap "echo $NAME >&2; exit 3" TERM; echo ready; while :; do sleep 0.05; done'] as const;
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
      const argv = ["/bin/sh", "-c", "head -c 1000000 /dev/zero"] as const;
      const { ended } = processes.start({ argv, env: {}, stdin: "none", output });
      assert.deepEqual(await ended, { kind: "exited", code: 0 });
      assert.deepEqual([together, bytes], [1, 1_000_000]);
    });

    claim(subject, "Processes.start reports the signal that ended the command", async () => {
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
