/** The routes that need nothing but the store, so that a replica can answer their GET requests. */
import { needing } from "../access.ts";
import type { ReadContext } from "../context.ts";
import type { Route } from "../extension.ts";
import { catalogRoutes } from "./catalog.ts";
import { configRoutes } from "./config.ts";
import { coordinateRoutes } from "./coordinate.ts";
import { healthRoutes } from "./health.ts";
import { intentionRoutes } from "./intentions.ts";
import { internalUiRoutes } from "./internal-ui.ts";
import { kvRoutes } from "./kv.ts";
import { serviceIntentionsView } from "./service-intentions.ts";
import { sessionRoutes } from "./session.ts";

/** None of these may stream. */
export function storeRoutes(context: ReadContext): readonly Route[] {
  return needing("store", [
    ...catalogRoutes(context),
    ...configRoutes(context, new Map([serviceIntentionsView(context)])),
    ...coordinateRoutes(context),
    ...healthRoutes(context),
    ...intentionRoutes(context),
    ...internalUiRoutes(context),
    ...kvRoutes(context),
    ...sessionRoutes(context),
  ]);
}
