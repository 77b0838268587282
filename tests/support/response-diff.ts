/**
 * Compares an answer of ours with a recorded one of Consul, with the allowances that
 * tests/vectors/consul-1.21/README.md lists.
 */

export interface Mismatch {
  readonly path: string;
  readonly recorded: unknown;
  readonly live: unknown;
}

const uuids = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;
const builtInId = /^00000000-/;

/** Parts of a text that differ from run to run. Go's zero time does not. */
const varyingTexts: readonly (readonly [RegExp, string])[] = [
  [uuids, "<uuid>"],
  [/(?!0001)\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)/g, "<time>"],
  [/-----BEGIN [\s\S]*-----\n?/g, "<certificate>"],
  [/^[0-9a-f]{2}(?::[0-9a-f]{2})*:[0-9a-f]{2}$/g, "<certificate>"],
  [/\b127\.\d+\.\d+\.\d+(?::\d+)?/g, "<address>"],
];
const indexField = /(?<!Lock)Index$/;
/** Of these fields, only the presence and the type count. */
const varyingField = /^(?:Hash|ContentHash|LastContact|SerialNumber|Version|version|consul-version|build)$/;

export class ResponseDiff {
  /** Live IDs by recorded ones. */
  #ids = new Map<string, string>();
  #indexes = new Map<number, number>();

  /** Prepares a request. An ID that no answer has shown is given by it, and must come back. */
  withLiveIds(request: string): string {
    return request.replace(uuids, (id) => {
      if (!this.#ids.has(id)) this.#ids.set(id, id);
      return this.#ids.get(id) as string;
    });
  }

  /** 0 and 1 mean the same everywhere. An index that no answer has shown stays as it is. */
  liveIndex(recorded: number): number {
    return recorded <= 1 ? recorded : (this.#indexes.get(recorded) ?? recorded);
  }

  /** The index of a read is weak evidence: it may be that of another row than in Consul. */
  learnIndex(recorded: number, live: number, { isWeak = false } = {}): void {
    if (!isWeak || !this.#indexes.has(recorded)) this.#indexes.set(recorded, live);
  }

  compare(path: string, recorded: unknown, live: unknown, field = ""): Mismatch[] {
    if (Array.isArray(recorded) && Array.isArray(live)) return this.#compareLists(path, recorded, live);
    if (isObject(recorded) && isObject(live)) return this.#compareObjects(path, recorded, live);
    if (typeof recorded === "number" && typeof live === "number" && indexField.test(field)) {
      this.learnIndex(recorded, live, { isWeak: field === "Index" });
      return [];
    }
    if (varyingField.test(field) && typeof recorded === typeof live) return [];
    const isAlike = typeof recorded === "string" && typeof live === "string" ? this.#isAlike(recorded, live) : recorded === live;
    return isAlike ? [] : [{ path, recorded, live }];
  }

  #isAlike(recorded: string, live: string): boolean {
    if (masked(recorded) !== masked(live)) return false;
    const liveIds = live.match(uuids) ?? [];
    return (recorded.match(uuids) ?? []).every((id, at) => {
      if (!this.#ids.has(id)) this.#ids.set(id, builtInId.test(id) ? id : (liveIds[at] as string));
      return this.#ids.get(id) === liveIds[at];
    });
  }

  /** Keys may contain generated IDs, too. */
  #compareObjects(path: string, recorded: Record<string, unknown>, live: Record<string, unknown>): Mismatch[] {
    const left = new Set(Object.keys(live));
    const found = Object.entries(recorded).flatMap(([field, value]) => {
      const partner = left.has(field) ? field : ([...left].find((other) => this.#isAlike(field, other)) ?? field);
      left.delete(partner);
      return this.compare(`${path}.${field}`, value, live[partner], field);
    });
    return [...found, ...[...left].map((field) => ({ path: `${path}.${field}`, recorded: undefined, live: live[field] }))];
  }

  /** Records with generated IDs may be sorted by them, so each is paired with the most similar. */
  #compareLists(path: string, recorded: readonly unknown[], live: readonly unknown[]): Mismatch[] {
    const hasId = (item: unknown): boolean => isObject(item) && masked(`${item["AccessorID"] ?? item["ID"]}`) === "<uuid>";
    const isUnordered = recorded.some(hasId) && !recorded.some((item) => isObject(item) && "Address" in item);
    const left = [...live];
    const found = recorded.flatMap((item, at) => {
      const distances = isUnordered ? left.map((other) => this.#distance(item, other)) : [0];
      const [partner] = left.splice(distances.indexOf(Math.min(...distances)), 1);
      return this.compare(`${path}.${at}`, item, partner);
    });
    return [...found, ...left.map((item, at) => ({ path: `${path}.${recorded.length + at}`, recorded: undefined, live: item }))];
  }

  #distance(recorded: unknown, live: unknown): number {
    const trial = new ResponseDiff();
    trial.#ids = new Map(this.#ids);
    return trial.compare("", recorded, live).length;
  }
}

function masked(text: string): string {
  return varyingTexts.reduce((rest, [pattern, mask]) => rest.replace(pattern, mask), text);
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Removes the fields that Go decodes like absent ones, and `LastContact`. */
export function withoutEmpty(value: unknown): unknown {
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map(withoutEmpty);
  if (!isObject(value)) return value || undefined;
  const kept = Object.entries(value)
    .map(([field, inner]) => [field, withoutEmpty(inner)] as const)
    .filter(([field, inner]) => inner !== undefined && field !== "LastContact");
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}
