/**
 * The geometry of the map, in units of its view box, with the origin in the middle. The distance
 * from the middle is the round trip. The direction is only an approximation, since coordinates have
 * eight dimensions.
 */
export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface RelativeCoordinate {
  /** From the node in the middle, in milliseconds. */
  readonly roundTrip: number;
  /** The node's coordinates, less those of the node in the middle. */
  readonly offset: readonly number[];
  /** True if later dots must leave room for its name. */
  readonly standsOut: boolean;
}

export const mapHalfSize = { width: 378, height: 248 };
export const ringAspectRatio = 0.6923;
/** Milliseconds and radius. The scale is logarithmic between rings, and widest for LANs. */
export const roundTripRings = [
  [0.5, 124.8],
  [2, 223.6],
  [10, 270.4],
  [200, 327.6],
] as const;
const scale = [[0.25, 58], ...roundTripRings, [1000, 344]] as const;

const dotGap = 20;
const nameGap = 44;
const sidestepsMax = 16;
const axisRounds = 20;

function radiusOf(roundTrip: number): number {
  const above = scale.findIndex(([time]) => time >= roundTrip);
  if (above <= 0) return scale.at(above)![1];
  const [from, inner] = scale[above - 1]!;
  const [to, outer] = scale[above]!;
  return inner + ((outer - inner) * Math.log(roundTrip / from)) / Math.log(to / from);
}

/** A dot that would cover an earlier one moves along its ring, so that its distance stays true. */
export function placeNodeDots<Item extends RelativeCoordinate>(positions: readonly Item[]): (Item & Point)[] {
  const directions = positions.map(({ offset }) => unit(offset));
  const across = mainAxis(directions);
  const down = mainAxis(directions.map((direction) => plus(direction, across, -dot(direction, across))));
  const arranged: (Item & Point)[] = [];
  for (const position of positions) {
    const radius = radiusOf(position.roundTrip);
    const angle = Math.atan2(dot(position.offset, down), dot(position.offset, across));
    const spots = Array.from({ length: sidestepsMax }, (_, step) => {
      const turned = angle + ((-1) ** step * Math.ceil(step / 2) * dotGap) / radius;
      return { x: radius * Math.cos(turned), y: radius * Math.sin(turned) * ringAspectRatio };
    });
    const free = spots
      .filter((spot) => !isOnScale(spot))
      .find(({ x, y }) =>
        arranged.every((other) => (other.x - x) ** 2 + (other.y - y) ** 2 >= (other.standsOut ? nameGap : dotGap) ** 2),
      );
    arranged.push({ ...position, ...(free ?? spots[0]!) });
  }
  return arranged;
}

/** The names of the rings stand below the middle. */
const isOnScale = ({ x, y }: Point): boolean => y > 0 && Math.abs(x) < 50;

type Vector = readonly number[];

const dot = (left: Vector, right: Vector): number => left.reduce((sum, part, at) => sum + part * (right[at] ?? 0), 0);
const plus = (base: Vector, added: Vector, times: number): Vector => base.map((part, at) => part + times * (added[at] ?? 0));
const unit = (vector: Vector): Vector => vector.map((part) => part / (Math.hypot(...vector) || 1));

/** The direction along which the vectors spread most, found by power iteration. */
function mainAxis(vectors: readonly Vector[]): Vector {
  const zero: Vector = vectors[0]?.map(() => 0) ?? [];
  let axis: Vector = zero.map((_, at) => 1 / (at + 1));
  for (let round = 0; round < axisRounds; round++)
    axis = unit(vectors.reduce((sum, vector) => plus(sum, vector, dot(vector, axis)), zero));
  return axis;
}

const labelLengthMax = 20;

/**
 * Shortens a long name to its end, where generated names differ. If another one of `names` has the
 * same end, as host names in one domain do, the start is kept instead.
 */
export function shortLabel(name: string, names: readonly string[]): string {
  const letters = [...name];
  if (letters.length <= labelLengthMax) return name;

  const start = letters.slice(0, labelLengthMax - 1).join("");
  const end = letters.slice(1 - labelLengthMax).join("");
  const others = names.filter((other) => other !== name);
  const isEndShared = others.some((other) => other.endsWith(end));
  const isStartShared = others.some((other) => other.startsWith(start));
  return isEndShared && !isStartShared ? `${start}…` : `…${end}`;
}

const lineHeight = 14;
const labelGap = 12;
const dotWidth = 12;

export type LabelPosition = Point & { readonly anchor: "start" | "middle" | "end" };

/** Finds room for texts. Earlier ones take precedence. */
export class LabelPlacer {
  readonly #taken: (Point & { readonly width: number })[];

  constructor(dots: readonly Point[]) {
    this.#taken = dots.map(({ x, y }) => ({ x, y, width: dotWidth }));
  }

  /** Keeps other texts away from one that has its middle here. */
  reserve(text: string, { x, y }: Point): void {
    this.#taken.push({ x, y, width: widthOf(text) });
  }

  /** Returns a place beside the point, or undefined if all are taken. */
  beside(text: string, { x, y }: Point): LabelPosition | undefined {
    const width = widthOf(text);
    const spots: readonly LabelPosition[] = [
      { x: x + labelGap, y, anchor: "start" },
      { x: x - labelGap, y, anchor: "end" },
      { x, y: y - lineHeight - 3, anchor: "middle" },
      { x, y: y + lineHeight + 3, anchor: "middle" },
    ];
    for (const spot of spots) {
      const middle = spot.x + { start: width / 2, middle: 0, end: -width / 2 }[spot.anchor];
      if (Math.abs(middle) + width / 2 > mapHalfSize.width || Math.abs(spot.y) + lineHeight / 2 > mapHalfSize.height) continue;
      if (
        this.#taken.some((box) => Math.abs(box.x - middle) < (box.width + width) / 2 + 4 && Math.abs(box.y - spot.y) < lineHeight)
      )
        continue;
      this.reserve(text, { x: middle, y: spot.y });
      return spot;
    }
    return undefined;
  }
}

/** An estimate. Chinese characters and emoji are square. */
const widthOf = (text: string): number => [...text].reduce((sum, letter) => sum + (letter > "\u2e7f" ? 12 : 6.8), 0);
