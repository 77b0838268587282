import { describeApplyToConsul } from "../../support/apply-to-consul.ts";
import { findConsul121 } from "../../support/peer.ts";

describeApplyToConsul(findConsul121(), "ports { grpc = -1 grpc_tls = -1 } peering { enabled = false }");
