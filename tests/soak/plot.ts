/** Draws the samples: a row for each resource, a column for each runtime, a line for each agent. */
import { colours, label, stepOf, ticks } from "../bench/side-by-side/plot.ts";
import { agentsOf, minutesOf, resources, warmUpMinutes } from "./growth.ts";
import type { Sample } from "./records.ts";

const allRuntimes = ["Node", "Bun", "Deno"];
const groups = [
  { title: "server in dc1", names: /^dc1-server/ },
  { title: "server in dc2", names: /^dc2-server/ },
  { title: "client agent", names: /client/ },
];
const panel = { width: 210, height: 110 };
const left = (column: number): number => 48 + column * (panel.width + 28);
const top = (row: number): number => 84 + row * (panel.height + 58);

/** Returns an SVG file. It has a background of its own, so it is legible on a dark page, too. */
export function plotSamples(samples: readonly Sample[]): string {
  const runtimes = allRuntimes.filter((runtime) => agentsOn(runtime, samples).length > 0);
  const width = left(allRuntimes.length);
  const height = top(resources.length) - 8;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="13" fill="#333">`,
    "<title>The resources of each agent during the soak test</title>",
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    ...groups.map(({ title }, at) => label(left(0) + 140 * at, 22, `— ${title}`, `fill="${colours[at]}" font-weight="bold"`)),
    ...runtimes.map((name, at) => label(left(at) + panel.width / 2, 52, name, 'text-anchor="middle" font-size="16"')),
    ...resources.flatMap(({ key, title }, row) => [
      label(left(0), top(row) - 9, title, 'font-weight="bold"'),
      ...runtimes.flatMap((runtime, column) => drawPanel(samples, key, { runtime, row, column })),
    ]),
    label(width / 2, height - 10, "minutes; the warm-up is shaded", 'text-anchor="middle"'),
    "</svg>\n",
  ].join("\n");
}

function agentsOn(runtime: string, samples: readonly Sample[]): string[] {
  return agentsOf(samples).filter((agent) => agent.endsWith(`-${runtime.toLowerCase()}`));
}

/** The panels of a row share an axis, which begins at 0. */
function drawPanel(
  samples: readonly Sample[],
  key: (typeof resources)[number]["key"],
  { runtime, row, column }: { readonly runtime: string; readonly row: number; readonly column: number },
): string[] {
  const end = Math.max(1, Math.round(minutesOf(samples)));
  const step = stepOf(samples.reduce((max, sample) => Math.max(max, sample[key]), ticks));
  const x = (minute: number): number => Number((left(column) + (panel.width * minute) / end).toFixed(1));
  const y = (value: number): number => Number((top(row) + panel.height * (1 - value / (ticks * step))).toFixed(1));
  const values = Array.from({ length: ticks + 1 }, (_, at) => at * step);
  return [
    `<path d="M${x(0)} ${y(0)}V${top(row)}H${x(Math.min(end, warmUpMinutes))}V${y(0)}" fill="#f0f0f0"/>`,
    ...values.map((value) => `<path d="M${x(0)} ${y(value)}H${x(end)}" stroke="#ddd"/>`),
    ...(column === 0 ? values.map((value) => label(x(0) - 6, y(value) + 4, `${value}`, 'text-anchor="end"')) : []),
    ...[0, 0.25, 0.5, 0.75, 1].map((share) => label(x(share * end), y(0) + 17, `${share * end}`, 'text-anchor="middle"')),
    ...agentsOn(runtime, samples).map((agent) => {
      const points = samples.filter((sample) => sample.agent === agent).map((sample) => [x(sample.minute), y(sample[key])]);
      const colour = colours[groups.findIndex(({ names }) => names.test(agent))];
      return `<polyline points="${points.join(" ")}" fill="none" stroke="${colour}" stroke-linejoin="round"/>`;
    }),
  ];
}
