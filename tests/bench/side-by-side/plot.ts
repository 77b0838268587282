/** Draws a cost against the size of the catalog, with one line for each program. */

export interface Line {
  readonly name: string;
  /** Ordered by `instances`. */
  readonly points: readonly { readonly instances: number; readonly cost: number }[];
}

const width = 640;
const height = 340;
const area = { left: 56, right: 540, top: 44, bottom: 290 };
export const colours = ["#2b7a3d", "#b4651a", "#2563a8", "#a3246d"];
export const ticks = 5;

/** Returns an SVG file. Both axes are linear and begin at 0, so that heights can be compared. */
export function plot(title: string, lines: readonly Line[]): string {
  const points = lines.flatMap((line) => line.points);
  const xStep = stepOf(Math.max(...points.map(({ instances }) => instances)));
  const yStep = stepOf(Math.max(...points.map(({ cost }) => cost)));
  const x = (instances: number): number => Math.round(area.left + ((area.right - area.left) * instances) / (ticks * xStep));
  const y = (cost: number): number => Math.round(area.bottom - ((area.bottom - area.top) * cost) / (ticks * yStep));
  const grid = Array.from({ length: ticks + 1 }, (_, at) => [
    `<path d="M${area.left} ${y(at * yStep)}H${area.right}" stroke="#ddd"/>`,
    label(area.left - 8, y(at * yStep) + 4, (at * yStep).toLocaleString("en"), 'text-anchor="end"'),
    label(x(at * xStep), area.bottom + 18, (at * xStep).toLocaleString("en"), 'text-anchor="middle"'),
  ]);
  const drawn = lines.flatMap(({ name, points }, at) => {
    const colour = colours[at % colours.length];
    const coordinates = points.map(({ instances, cost }) => [x(instances), y(cost)]);
    return [
      `<polyline points="${coordinates.join(" ")}" fill="none" stroke="${colour}" stroke-width="2"/>`,
      ...coordinates.map(([cx, cy]) => `<circle cx="${cx}" cy="${cy}" r="3.5" fill="${colour}"/>`),
      label(area.right + 16, area.top + 4 + 20 * at, name, `fill="${colour}" font-weight="bold"`),
    ];
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="13" fill="#333">`,
    `<title>${title}</title>`,
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    label(area.left, 24, title, 'font-weight="bold"'),
    label((area.left + area.right) / 2, height - 10, "service instances in the catalog", 'text-anchor="middle"'),
    ...grid.flat(),
    ...drawn,
    "</svg>\n",
  ].join("\n");
}

export function label(x: number, y: number, text: string, attributes: string): string {
  return `<text x="${x}" y="${y}" ${attributes}>${text}</text>`;
}

/** The smallest round distance between two ticks with which the axis reaches `max`. */
export function stepOf(max: number): number {
  const power = 10 ** Math.floor(Math.log10(max / ticks));
  return [1, 2, 3, 4, 5, 8, 10].map((digit) => digit * power).find((step) => step * ticks >= max) as number;
}
