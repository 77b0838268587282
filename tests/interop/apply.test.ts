import { describeApplyToConsul } from "../support/apply-to-consul.ts";
import { findPeer } from "../support/peer.ts";

describeApplyToConsul(findPeer("consul"), "ports { grpc = -1 }");
