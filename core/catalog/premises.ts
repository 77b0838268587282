/**
 * The facts on which a guard has allowed a command. Other entries may enter the log between that
 * decision and the command, so the command carries the facts, and is refused if one has changed.
 *
 * A premise holds only the names that rights depend on. So writers of the same row do not disturb
 * each other.
 */
import { isNamed } from "./routing-records.ts";
import type { Rows } from "./rows.ts";

/** A look-up in {@link Rows}, and the names that it found. Null if it found no row. */
export type Premise = readonly [lookUp: keyof Rows, node: string, id: string, names: string | null];

type Row = ReturnType<Rows[keyof Rows]>;

/** A look-up is not noted again if it is among so many of the latest premises. */
const comparedMax = 8;

/** Looks rows up, and notes a premise for each. */
export class NotedRows implements Rows {
  readonly premises: Premise[] = [];
  readonly #rows: Rows;

  constructor(rows: Rows) {
    this.#rows = rows;
  }

  node(name: string) {
    return this.#note("node", name, "", this.#rows.node(name));
  }

  nodeById(id: string) {
    return id === "" ? undefined : this.#note("nodeById", id, "", this.#rows.nodeById(id));
  }

  service(node: string, id: string) {
    return this.#note("service", node, id, this.#rows.service(node, id));
  }

  check(node: string, id: string) {
    return this.#note("check", node, id, this.#rows.check(node, id));
  }

  preparedQuery(id: string) {
    return this.#note("preparedQuery", id, "", this.#rows.preparedQuery(id));
  }

  configEntry(kind: string, name: string) {
    return this.#note("configEntry", kind, name, this.#rows.configEntry(kind, name));
  }

  intention(id: string) {
    return this.#note("intention", id, "", this.#rows.intention(id));
  }

  #note<Found extends Row>(lookUp: keyof Rows, node: string, id: string, row: Found): Found {
    const isSame = (premise: Premise) => premise[0] === lookUp && premise[1] === node && premise[2] === id;
    if (!this.premises.slice(-comparedMax).some(isSame)) this.premises.push([lookUp, node, id, namesOf(row)]);
    return row;
  }
}

export function premisesHold(premises: readonly Premise[] | undefined, rows: Rows): boolean {
  return premises === undefined || premises.every(([lookUp, node, id, names]) => namesOf(rows[lookUp](node, id)) === names);
}

function namesOf(row: Row): string | null {
  if (row === undefined) return null;
  if ("entry" in row) return row.entry.Name;
  if ("destination" in row) return row.destination.name;
  if (!("node" in row)) return JSON.stringify([isNamed(row), row.name]);
  if ("checkId" in row) return JSON.stringify([row.node, row.serviceId, row.serviceName]);
  return "service" in row ? row.service : row.node;
}
