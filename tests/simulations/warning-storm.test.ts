/** With more than 300 members, the interval of the reports begins to grow. */
import { itSurvivesWarningStorm } from "./warning-storm.ts";

itSurvivesWarningStorm(400);
