/** The program of a replica's thread on Bun. */
import { runReplica } from "../compose/replica.ts";
import { joinMainThread } from "../node-api/threads.ts";
import { createRuntime } from "./runtime.ts";

joinMainThread(createRuntime, runReplica);
