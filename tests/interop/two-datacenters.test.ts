import { findPeer } from "../support/peer.ts";
import { describeTwoDatacenters } from "./two-datacenters.ts";

describeTwoDatacenters("1.8", findPeer("consul"));
