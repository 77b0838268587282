import { findRecentConsul } from "../../../support/peer.ts";
import { describeMoveAndUndo } from "../../move-and-undo.ts";

describeMoveAndUndo(findRecentConsul());
