/** Prints a table like the one in docs/internals/gossip-simulation.md. */
import { itSurvivesWarningStorm } from "./warning-storm.ts";

itSurvivesWarningStorm(5000);
