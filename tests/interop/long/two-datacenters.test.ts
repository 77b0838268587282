import { findPeer } from "../../support/peer.ts";
import { describeTwoDatacenters } from "../two-datacenters.ts";

describeTwoDatacenters(findPeer("consul"));
