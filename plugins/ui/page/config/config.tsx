/**
 * The page Config: `entries[/KIND/NAME]` and `queries[/ID]`. With `?new` it creates one.
 *
 *   documents.ts              both as the JSON that the user edits
 *   editor.tsx                reads, edits and saves one, and shows a refusal or a conflict
 *   frame.tsx                 heads and lists
 *   entries.tsx  entry-api.ts config entries
 *   queries.tsx               prepared queries, and their execution
 */
import { route } from "../base/router.ts";
import { Entries, EntryPage } from "./entries.tsx";
import { Queries, QueryPage } from "./queries.tsx";

export function Page() {
  const [tab, first, second] = route.value.rest;
  if (tab === "queries") return first ? <QueryPage key={first} id={first} /> : <Queries />;
  return first && second ? <EntryPage key={`${first} ${second}`} kind={first} name={second} /> : <Entries />;
}
