/** The program of a replica's thread on Node. */
import { runReplica } from "../compose/replica.ts";
import { joinMainThread } from "../node-api/threads.ts";
import { createRuntime } from "./runtime.ts";

joinMainThread(createRuntime, runReplica);
