/** Prints the table in docs/internals/gossip-simulation.md. */
import { itSurvivesWarningStorm } from "./warning-storm.ts";

itSurvivesWarningStorm(5000);
