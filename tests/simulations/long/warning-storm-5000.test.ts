/** Prints the traffic of each phase as a table. */
import { itSurvivesWarningStorm } from "../warning-storm.ts";

itSurvivesWarningStorm(5000);
