/** warning-storm-5000.test.ts runs the same in a large pool. */
import { itSurvivesWarningStorm } from "./warning-storm.ts";

itSurvivesWarningStorm(100);
