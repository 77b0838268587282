/** Prints text in columns, in the two layouts that Consul uses. */

/**
 * A table in the layout of the package columnize, which Consul uses. Cells are trimmed, and there
 * are two spaces between columns. There is no newline at the end.
 */
export function formatTable(rows: readonly (readonly string[])[]): string {
  const trimmed = rows.map((row) => row.map((cell) => cell.trim()));
  return layout(trimmed, 2);
}

/**
 * Lines of names and values, with six spaces between columns. The layout is that of Go's
 * text/tabwriter with Consul's settings: the width of a column depends only on cells that are
 * followed by another cell.
 */
export function formatRecord(rows: readonly (readonly string[])[]): string {
  return layout(rows, 6);
}

function layout(rows: readonly (readonly string[])[], gap: number): string {
  const widths: number[] = [];
  for (const row of rows) {
    row.forEach((cell, column) => {
      if (column < row.length - 1) widths[column] = Math.max(widths[column] ?? 0, [...cell].length);
    });
  }
  return rows
    .map((row) =>
      row
        .map((cell, column) =>
          column === row.length - 1 ? cell : cell + " ".repeat((widths[column] as number) - [...cell].length + gap),
        )
        .join(""),
    )
    .join("\n");
}
