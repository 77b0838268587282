/** tests/bench/event-loop measures how long these floods block the event loop. */
import { after, before } from "node:test";
import { describe, it } from "../support/harness.ts";
import { pipelines, sendOnManyConnections, startAgentForPipelines } from "../support/pipelines.ts";
import type { RunningAgent } from "../support/program.ts";

describe("pipelined requests", () => {
  let agent: RunningAgent;

  before(async () => {
    agent = await startAgentForPipelines();
  });
  after(() => agent?.stop());

  for (const pipeline of pipelines)
    it(`the agent responds to a flood of pipelined ${pipeline.name} on the ${pipeline.port} port`, () =>
      sendOnManyConnections(agent, pipeline));
});
