/** Prepared queries over HTTP. */
import { assertCount, hasCount } from "../checks.ts";
import type { Harness } from "../harness.ts";
import { stampCheck } from "../writes.ts";
import type { Scene } from "./loading.ts";

export async function queryRows(harness: Harness, { server, queries, data: { nodes, wide, narrow } }: Scene): Promise<void> {
  const finds = (expected: number) => (result: { Nodes: object }) => assertCount(result.Nodes, expected);
  const changeNarrow = stampCheck(server, narrow.first);
  const changeWide = stampCheck(server, wide.first);
  const nearest = `query/query-0/execute?near=${nodes[0]!.Node}&limit=3`;
  const rename = (stamp: string) =>
    server.put(`query/${queries[2]}`, { Name: `query-${stamp}`, Service: { Service: narrow.name } });

  await harness.read("queries: execute, narrow", server, "query/query-1/execute", finds(narrow.passing.length), changeNarrow);
  await harness.read("queries: execute, wide ?near&limit", server, nearest, finds(3), changeWide);
  await harness.read("queries: execute, wide", server, "query/query-0/execute", finds(wide.passing.length));
  await harness.read("queries: list", server, "query", hasCount(queries.length), rename);
}
