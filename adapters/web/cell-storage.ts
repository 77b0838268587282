/**
 * The agent's three stores in cells.
 *
 *   format/…          see shared/data-format.ts       snapshot/ID    a snapshot's description
 *   vote              the term and the vote           piece/ID/N     a piece of its content
 *   log/INDEX         one entry                       file/NAME      a small file
 */
import type { Storage } from "../../core/ports/storage.ts";
import { AgentError, messageOf } from "../../core/types/errors.ts";
import { claimDataFormat } from "../shared/data-format.ts";
import { CellFiles } from "./cell-files.ts";
import { CellLog } from "./cell-log.ts";
import { CellSnapshots } from "./cell-snapshots.ts";
import type { Cells } from "./cells.ts";

/** Closes the cells with the storage, or if it rejects. A failure of theirs is `storage-failed`. */
export async function openCellStorage(given: Cells, dataDir: string): Promise<Storage> {
  const cells = withAgentErrors(given);
  try {
    await claimDataFormat(new CellFiles(cells, "format/"), dataDir, async () => (await cells.get("vote")) !== undefined);
    const raft = new CellLog(cells);
    const files = new CellFiles(cells, "file/");
    return {
      raft,
      files,
      snapshots: await CellSnapshots.open(cells),
      async close() {
        await raft.close();
        await files.settled();
        await cells.close();
      },
    };
  } catch (error) {
    await cells.close();
    throw error;
  }
}

function withAgentErrors(cells: Cells): Cells {
  const failed = (act: string) => (cause: unknown) => {
    throw new AgentError("storage-failed", { message: `Cannot ${act} the agent's data: ${messageOf(cause)}`, cause });
  };
  return {
    get: (name) => cells.get(name).catch(failed("read")),
    names: (prefix) => cells.names(prefix).catch(failed("read")),
    contents: (prefix) => cells.contents(prefix).catch(failed("read")),
    change: (changes) => cells.change(changes).catch(failed("write")),
    close: () => cells.close(),
  };
}
