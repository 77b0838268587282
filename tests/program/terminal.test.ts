/** Commands in a pseudo-terminal, under an interactive shell. */
import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, it } from "../support/harness.ts";
import { consulPath, root, run, runtimeCommand, temporaryFolder } from "../support/program.ts";
import { missingTerminal, openTerminal } from "../support/terminal.ts";

it("commands in the background do not reset the terminal's mode when they exit", { skip: missingTerminal() }, async (test) => {
  const { type } = await openTerminal(test, { isPseudoTerminal: true });
  const mode = (await type("stty -g")).printed;
  // A shell's line editor turns the echo off in the same way while it waits for the next command.
  await type(`stty -echo; cd $TMPDIR
    ${consulPath} agent -dev >agent.log 2>&1 & agent=$!
    until grep -q "New leader elected" agent.log; do sleep 0.1; done
    ${consulPath} watch -type=nodes touch ran & watch=$!
    until [ -e ran ]; do sleep 0.1; done
    stty echo`);

  assert.equal((await type("kill $watch; wait $watch; stty -g")).printed, mode);
  assert.equal((await type("kill $agent; wait $agent; stty -g")).printed, mode);
});

it("the handler of `consul watch` writes to the command's terminal, and can open it", {
  skip: missingTerminal(),
}, async (test) => {
  const { type } = await openTerminal(test, { isPseudoTerminal: true });
  await type(`cd $TMPDIR; ${consulPath} agent -dev >agent.log 2>&1 &
    until grep -q "New leader elected" agent.log; do sleep 0.1; done`);

  const { printed } = await type(`${consulPath} watch -type=nodes 'test -t 1 && echo opened >/dev/tty; exit 1'`);
  assert.equal(printed, "opened\n");
});

const isOnNode = (process.env["CONSUL_RUNTIME"] ?? "node") === "node";

it("`nohup consul watch` survives SIGHUP, except on Node, which resets ignored signals", {
  skip: missingTerminal(),
}, async (test) => {
  const { type } = await openTerminal(test);
  const { printed } = await type(`cd $TMPDIR; ${consulPath} agent -dev >agent.log 2>&1 &
    until grep -q "New leader elected" agent.log; do sleep 0.1; done
    nohup ${consulPath} watch -type=key -key=a 'cat >seen' >/dev/null & watch=$!
    until [ -s seen ]; do sleep 0.1; done
    kill -HUP $watch; ${consulPath} kv put a b >/dev/null
    until grep -q Value seen || ! kill -0 $watch; do sleep 0.1; done
    kill $watch; wait $watch; echo $?`);
  // 129 means that SIGHUP has ended it. tests/interop/README.md states this limit.
  assert.equal(printed, isOnNode ? "129\n" : "0\n");
});

if (process.env["CONSUL_RUNTIME"] === "deno")
  it("`nohup consul` on Deno ignores SIGHUP before it loads the program, which can take long", async () => {
    const folder = temporaryFolder();
    const launcher = join(folder, "consul.cjs");
    copyFileSync(join(root, "dist/consul.cjs"), launcher);
    writeFileSync(join(folder, "consul-deno.mjs"), 'console.log(String(process.listenerCount("SIGHUP")));');

    assert.equal((await run("nohup", [...runtimeCommand(), launcher])).stdout, "1\n");
  });
