/**
 * A series for each name that users choose, up to a maximum. Beyond that, the series that was
 * created first is dropped.
 */
export class BoundedSeriesByName<Series> {
  readonly #make: (name: string) => Series;
  readonly #max: number;
  readonly #series = new Map<string, Series>();

  constructor(max: number, make: (name: string) => Series) {
    this.#make = make;
    this.#max = max;
  }

  /** The series of `name`, which is created if it is new. A known name costs one lookup. */
  of(name: string): Series {
    const known = this.#series.get(name);
    if (known !== undefined) return known;
    if (this.#series.size >= this.#max) {
      const [oldest] = this.#series.keys();
      if (oldest !== undefined) this.#series.delete(oldest);
    }
    const made = this.#make(name);
    this.#series.set(name, made);
    return made;
  }
}
