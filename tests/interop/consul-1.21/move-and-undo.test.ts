import { findConsul121 } from "../../support/peer.ts";
import { describeMoveAndUndo } from "../move-and-undo.ts";

describeMoveAndUndo(findConsul121());
