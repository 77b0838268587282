/** The parts of the guides that a reader follows on one machine. */
import { assert, describe, it } from "../support/harness.ts";
import { listingsOf } from "../support/listings.ts";
import { missingTerminal, openTerminal } from "../support/terminal.ts";

const guides = [
  "acl",
  "auto-join",
  "changes",
  "config-entries",
  "connect",
  "dns",
  "doctor",
  "health-checks",
  "join-codes",
  "kv",
  "monitoring",
  "prepared-queries",
  "recovery",
  "rendezvous",
  "secure-cluster",
  "services",
  "sessions",
  "sizing",
  "snapshot-schedule",
  "tls",
];

describe("the shell sessions in the guides", { skip: missingTerminal() }, () => {
  for (const guide of guides)
    it(`the commands in docs/guides/${guide}.md print the documented output`, async (test) => {
      const listings = listingsOf(`docs/guides/${guide}.md`).filter(({ language, file }) => language === "console" || file);
      assert.notEqual(listings.length, 0);
      const terminal = await openTerminal(test);
      await terminal.type('alias consul="$PWD/scripts/consul"; cd "$(mktemp -d)"');
      for (const listing of listings) await terminal.follow(listing);
    });
});
