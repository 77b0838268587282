/** Other tests run the English listings. A translation may change only their comments. */
import { assert, it } from "../../support/harness.ts";
import { listingsOf } from "../../support/listings.ts";

function withoutComments(path: string): readonly string[] {
  return listingsOf(path).map(({ language, code }) => `${language}\n${code.replace(/(?:^| +)(?:#|\/\/) .*$/gm, "")}`);
}

for (const page of ["README", "docs/tutorial"])
  it(`${page}.zh-CN.md has the same code blocks as ${page}.md, apart from comments`, () => {
    assert.deepEqual(withoutComments(`${page}.zh-CN.md`), withoutComments(`${page}.md`));
  });
