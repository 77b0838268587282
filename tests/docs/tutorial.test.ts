import { assert, it } from "../support/harness.ts";
import { listingsOf } from "../support/listings.ts";
import { missingTerminal, openTerminal } from "../support/terminal.ts";

const skip = missingTerminal();

it("the commands in docs/tutorial.md print the documented output", { skip }, async (test) => {
  const terminal = await openTerminal(test);
  for (const listing of listingsOf("docs/tutorial.md")) await terminal.follow(listing);
});

it("the commands in docs/tutorial.md work in a pseudo-terminal, and leave its mode as it was", { skip }, async (test) => {
  const terminal = await openTerminal(test, { isPseudoTerminal: true });
  const mode = await terminal.type("stty -g");
  assert.equal(mode.code, 0);
  for (const listing of listingsOf("docs/tutorial.md")) {
    await terminal.follow(listing);
    // Standard error may hold the shell's notice that a background job has ended.
    const { printed } = await terminal.type("stty -g");
    assert.equal(printed, mode.printed, listing.code);
  }
});
