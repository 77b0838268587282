// Node loads this file before the tests of a job.
import { enableCompileCache, flushCompileCache } from "node:module";
import { join } from "node:path";
import { beforeEach } from "node:test";
import { isMainThread } from "node:worker_threads";
import "../../tests/support/progress.ts";

// NODE_COMPILE_CACHE would also reach the programs under test.
enableCompileCache(join(import.meta.dirname, "../../.build/compile-cache"));
// Node would write the cache only at its exit, which is too late for the jobs that start meanwhile.
if (isMainThread) beforeEach(() => flushCompileCache());
