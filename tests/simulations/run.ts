import { asArguments } from "../simulator/group/reduce.ts";
import { type SimulateOptions, type Simulation, simulate } from "../simulator/group/simulate.ts";

/** Simulates a group. Rejects if that fails, with the command that replays it. */
export async function run(options: SimulateOptions): Promise<Simulation> {
  const simulation = await simulate(options);
  const { failure, seed } = simulation;
  if (failure !== undefined)
    throw new Error(`seed ${seed}: ${failure.message}\nscripts/replay ${asArguments(options)}\n${failure.stack}`);
  return simulation;
}
