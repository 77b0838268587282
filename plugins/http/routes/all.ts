/** All routes of the API, with the permissions that they need. */
import { needing } from "../access.ts";
import type { ApiContext } from "../context.ts";
import type { Route } from "../extension.ts";
import { agentControlRoutes } from "./agent-control.ts";
import { agentHealthRoutes } from "./agent-health.ts";
import { agentLocalRoutes } from "./agent-local.ts";
import { agentRegisterRoutes } from "./agent-register.ts";
import { autopilotRoutes } from "./autopilot.ts";
import { catalogRoutes } from "./catalog.ts";
import { changesRoutes } from "./changes.ts";
import { kvHistoryRoutes } from "./kv-history.ts";
import { coordinateRoutes } from "./coordinate.ts";
import { emptyListRoutes } from "./empty-lists.ts";
import { eventRoutes } from "./event.ts";
import { debugRoutes } from "./debug.ts";
import { healthRoutes } from "./health.ts";
import { internalUiRoutes } from "./internal-ui.ts";
import { keyringRoutes } from "./keyring.ts";
import { kvRoutes } from "./kv.ts";
import { unsupportedRoutes } from "./unsupported.ts";
import { operatorRoutes } from "./operator.ts";
import { sessionRoutes } from "./session.ts";
import { sinceRoutes } from "./since.ts";
import { snapshotRoutes } from "./snapshot.ts";
import { statusRoutes } from "./status.ts";
import { txnRoutes } from "./txn.ts";
import { usageRoutes } from "./usage.ts";

export function apiRoutes(context: ApiContext): readonly Route[] {
  return [
    ...agentControlRoutes(context),
    ...debugRoutes(context),
    ...needing("inside", agentHealthRoutes(context)),
    ...needing("inside", agentLocalRoutes(context)),
    ...needing("inside", agentRegisterRoutes(context)),
    ...needing("inside", autopilotRoutes(context)),
    ...needing("store", catalogRoutes(context)),
    ...needing("store", changesRoutes(context)),
    ...needing("store", kvHistoryRoutes(context)),
    ...needing("store", coordinateRoutes(context)),
    ...needing("inside", eventRoutes(context)),
    ...needing("store", healthRoutes(context)),
    ...needing("store", internalUiRoutes(context)),
    ...needing("inside", keyringRoutes(context)),
    ...needing("store", kvRoutes(context)),
    ...needing("inside", operatorRoutes(context)),
    ...needing("store", sessionRoutes(context)),
    ...needing("inside", sinceRoutes(context)),
    ...needing("inside", snapshotRoutes(context)),
    ...needing("open", statusRoutes(context)),
    ...needing("store", txnRoutes(context)),
    ...needing("store", usageRoutes(context)),
    ...emptyListRoutes(context),
    ...unsupportedRoutes,
  ];
}
