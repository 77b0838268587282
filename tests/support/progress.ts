/**
 * Tells scripts/test when each test starts and ends, so that it can stop a test that hangs. A timer
 * in this process could not do that for a test that blocks the thread. Every job loads this file
 * before its tests, and scripts/testing/timeout.ts reads the log.
 */
import { openSync, writeSync } from "node:fs";
import { afterEach, beforeEach } from "node:test";
import { isMainThread } from "node:worker_threads";

const path = process.env["TEST_PROGRESS_LOG"];

// A worker thread inherits the flag that loads this file.
if (path !== undefined && isMainThread) {
  // The file stays open, because some tests use up all file descriptors.
  const log = openSync(path, "a");
  const record = (event: "start" | "end", name: string): void => {
    writeSync(log, `${JSON.stringify({ event, name })}\n`);
  };

  beforeEach(({ name }) => record("start", name));
  afterEach(({ name }) => record("end", name));
}
