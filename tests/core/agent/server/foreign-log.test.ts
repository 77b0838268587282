/** A server refuses the data directory of the original Consul. */
import { memoryStorage } from "../../../../adapters/shared/memory.ts";
import { refuseForeignLog } from "../../../../core/agent/server/raft/recovery.ts";
import { utf8 } from "../../../../core/types/bytes.ts";
import { assert, describe, it } from "../../../support/harness.ts";

describe("a log of the original Consul", () => {
  const untouched = { hardState: { term: 0, votedFor: undefined }, entries: [], snapshot: undefined };

  it("is refused where there is none of ours, and passed over beside one", async () => {
    const { files } = memoryStorage();
    await refuseForeignLog(files, untouched);
    await files.put("raft/raft.db", utf8("bolt"));
    await assert.rejects(refuseForeignLog(files, untouched), { code: "config-invalid", message: /docs\/guides\/moving\.md$/ });
    await refuseForeignLog(files, { ...untouched, hardState: { term: 1, votedFor: undefined } });
  });
});
