import { assert, describe } from "../support/harness.ts";
import { claim, type Subject } from "./subject.ts";

export function logFollowContract(subject: Subject<"logFollow">): void {
  const { logger, logFollow } = subject.runtime;
  const followed = (options: Parameters<typeof logFollow.follow>[0]) => {
    const lines: string[] = [];
    return { lines, unfollow: logFollow.follow(options, (line) => lines.push(line)) };
  };

  describe(`log follow of ${subject.name}`, () => {
    claim(
      subject,
      "LogMonitor delivers lines at the follower's level and above, whatever the log level, until unfollowed",
      async () => {
        logger.log("debug", "before");
        const { lines, unfollow } = followed({ level: "debug", json: false });
        logger.child("a").log("debug", "first", { key: "a b" });
        logger.log("trace", "too low");
        logger.log("error", "second");
        unfollow();
        unfollow();
        logger.log("error", "after");
        assert.deepEqual(
          lines.map((line) => line.slice(line.indexOf("["))),
          ['[DEBUG] a: first: key="a b"', "[ERROR] second"],
        );
      },
    );

    claim(subject, "LogMonitor gives each follower its own level and format", async () => {
      const plain = followed({ level: "warn", json: false });
      const json = followed({ level: "info", json: true });
      logger.log("info", "one");
      plain.unfollow();
      logger.log("warn", "two");
      json.unfollow();
      assert.deepEqual(plain.lines, []);
      assert.deepEqual(
        json.lines.map((line) => (JSON.parse(line) as Record<string, unknown>)["@message"]),
        ["one", "two"],
      );
    });

    claim(subject, "logger.enabled is true for a level while a LogMonitor follower subscribes to it", async () => {
      assert.equal(logger.enabled("trace"), false);
      const { unfollow } = followed({ level: "trace", json: false });
      assert.equal(logger.enabled("trace"), true);
      unfollow();
      assert.equal(logger.enabled("trace"), false);
    });
  });
}
