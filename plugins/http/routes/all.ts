/** All routes of the API. */
import type { ApiContext } from "../context.ts";
import type { Route } from "../extension.ts";
import { agentControlRoutes } from "./agent-control.ts";
import { agentHealthRoutes } from "./agent-health.ts";
import { agentLocalRoutes } from "./agent-local.ts";
import { agentRegisterRoutes } from "./agent-register.ts";
import { autopilotRoutes } from "./autopilot.ts";
import { catalogRoutes } from "./catalog.ts";
import { changesRoutes } from "./changes.ts";
import { coordinateRoutes } from "./coordinate.ts";
import { eventRoutes } from "./event.ts";
import { healthRoutes } from "./health.ts";
import { internalUiRoutes } from "./internal-ui.ts";
import { inviteRoutes } from "./invites.ts";
import { keyringRoutes } from "./keyring.ts";
import { kvRoutes } from "./kv.ts";
import { operatorRoutes } from "./operator.ts";
import { repairRoutes } from "./repair.ts";
import { sessionRoutes } from "./session.ts";
import { sinceRoutes } from "./since.ts";
import { snapshotRoutes } from "./snapshot.ts";
import { statusRoutes } from "./status.ts";
import { txnRoutes } from "./txn.ts";
import { unbuiltRoutes } from "./unbuilt.ts";
import { usageRoutes } from "./usage.ts";

export function apiRoutes(context: ApiContext): readonly Route[] {
  return [
    ...agentControlRoutes(context),
    ...agentHealthRoutes(context),
    ...agentLocalRoutes(context),
    ...agentRegisterRoutes(context),
    ...autopilotRoutes(context),
    ...catalogRoutes(context),
    ...changesRoutes(context),
    ...coordinateRoutes(context),
    ...eventRoutes(context),
    ...healthRoutes(context),
    ...internalUiRoutes(context),
    ...inviteRoutes(context),
    ...keyringRoutes(context),
    ...kvRoutes(context),
    ...operatorRoutes(context),
    ...repairRoutes(context),
    ...sessionRoutes(context),
    ...sinceRoutes(context),
    ...snapshotRoutes(context),
    ...statusRoutes(context),
    ...txnRoutes(context),
    ...usageRoutes(context),
    ...unbuiltRoutes(context),
  ];
}
