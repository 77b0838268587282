/** An intention allows or denies connections from one service to another. */
import type { EpochMillis } from "../types/ids.ts";
import type { StringMap } from "../types/json.ts";

/** Each part may be "*". */
interface IntentionEnd {
  readonly namespace: string;
  readonly name: string;
}

export interface Intention {
  /** A UUID. */
  readonly id: string;
  readonly source: IntentionEnd;
  readonly destination: IntentionEnd;
  readonly action: "allow" | "deny";
  readonly description: string;
  readonly meta: StringMap;
  readonly created: EpochMillis;
  readonly updated: EpochMillis;
}
