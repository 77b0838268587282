import { describeMoveAndUndo } from "../move-and-undo.ts";
import { findPeer } from "../peers.ts";

const found = findPeer("consul");
if ("missing" in found) console.log(`SKIPPED: ${found.missing}`);
describeMoveAndUndo(found);
