/** The parts of a Durable Object that are used here. Cloudflare's own types fit them. */

type SqlValue = ArrayBuffer | string | number | null;

export interface SqlStorage {
  readonly sql: {
    exec<Row extends Record<string, SqlValue>>(query: string, ...values: unknown[]): { toArray(): Row[] };
  };
  transactionSync<Result>(act: () => Result): Result;
  setAlarm(at: number): Promise<void>;
}

export interface DurableObjectContext {
  readonly storage: SqlStorage & {
    list<Value>(options: { prefix: string }): Promise<Map<string, Value>>;
    put(key: string, value: string): Promise<void>;
    delete(key: string): Promise<unknown>;
  };
  blockConcurrencyWhile<Result>(act: () => Promise<Result>): Promise<Result>;
}
