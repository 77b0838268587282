import { findRecentConsul } from "../../../support/peer.ts";
import { describeTwoDatacenters } from "../../two-datacenters.ts";

describeTwoDatacenters(findRecentConsul());
