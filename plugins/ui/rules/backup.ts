/** The answer of `GET /v1/operator/snapshot-schedule`. */
export interface SnapshotSchedule {
  readonly Enabled: boolean;
  readonly IntervalSeconds: number;
  readonly LastSuccess: null | { readonly Name: string; readonly AgeSeconds: number };
  /** Empty after a success. */
  readonly LastError: string;
}
