import { it } from "../support/harness.ts";
import { listingsOf } from "../support/listings.ts";
import { missingTerminal, openTerminal } from "../support/terminal.ts";

it("the commands in docs/tutorial.md print the documented output", { skip: missingTerminal() }, async (test) => {
  const terminal = await openTerminal(test);
  for (const listing of listingsOf("docs/tutorial.md")) await terminal.follow(listing);
});
