import type { RendezvousStorage } from "./storage.ts";

/** Records of one kind. They are read from memory, where a change shows once it is durable. */
export interface Table<Row> {
  readonly rows: ReadonlyMap<string, Row>;
  /** `id` becomes the name of a file, so it must not come from a client. */
  put(id: string, row: Row): Promise<void>;
  delete(id: string): Promise<void>;
}

export async function openTable<Row>(storage: RendezvousStorage, name: string): Promise<Table<Row>> {
  const prefix = `${name}/`;
  const rows = new Map<string, Row>();
  for (const [key, value] of await storage.list(prefix)) rows.set(key.slice(prefix.length), JSON.parse(value));
  return {
    rows,
    async put(id, row) {
      await storage.put(prefix + id, JSON.stringify(row));
      rows.set(id, row);
    },
    async delete(id) {
      await storage.delete(prefix + id);
      rows.delete(id);
    },
  };
}
