/** Arguments and environment variables that are not UTF-8. Only a shell can pass such bytes. */
import { spawnSync } from "node:child_process";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, root } from "../support/program.ts";

/** Runs a line of sh in which $consul is the command, and $gbk is a text in GBK. */
function runLine(line: string) {
  const script = `gbk=$(printf '\\326\\320\\316\\304'); ${line}`;
  const env = { ...process.env, consul: consulPath, launcher: `${root}/dist/consul.cjs`, CONSUL_HTTP_ADDR: "127.0.0.1:1" };
  const { status, stderr } = spawnSync("/bin/sh", ["-c", script], { env, encoding: "utf8" });
  return { status, stderr };
}

describe("text that is not UTF-8", { skip: process.platform !== "linux" && "only Linux shows the original bytes" }, () => {
  for (const [name, line, position] of [
    ["`consul kv put`", '"$consul" kv put a "$gbk"', 4],
    ["`consul lock`", '"$consul" lock a cat "$gbk"', 4],
    ["`consul agent`", '"$consul" agent -unknown "-node=$gbk"', 3],
    ["the npm launcher, which would start Node again,", 'node "$launcher" agent -unknown "-node=$gbk"', 3],
  ] as const)
    it(`${name} refuses an argument that is not UTF-8, and names the alternatives`, () => {
      const { status, stderr } = runLine(line);
      assert.match(stderr, new RegExp(`^consul: argument ${position} is not valid UTF-8.*@FILE`));
      assert.equal(status, 1);
    });

  it("a command accepts an argument with a genuine U+FFFD", () => {
    assert.match(runLine('"$consul" kv put a "\uFFFD"').stderr, /connection refused/);
  });

  it("a command refuses a CONSUL_ variable that is not UTF-8", () => {
    const { status, stderr } = runLine('CONSUL_HTTP_TOKEN=$gbk "$consul" members');
    assert.match(stderr, /^consul: the environment variable CONSUL_HTTP_TOKEN is not valid UTF-8[^\n]*\n$/);
    assert.equal(status, 1);
  });

  it("only a command that starts programs warns about another variable that is not UTF-8, and goes on", () => {
    assert.match(runLine('OTHER=$gbk "$consul" lock a true').stderr, /^consul: warning: .* OTHER .*\n.*connection refused/);
    assert.deepEqual(runLine('OTHER=$gbk "$consul" version'), { status: 0, stderr: "" });
  });
});
