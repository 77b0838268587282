import { findConsul121 } from "../../support/peer.ts";
import { describeTwoDatacenters } from "../two-datacenters.ts";

describeTwoDatacenters("1.21", findConsul121());
