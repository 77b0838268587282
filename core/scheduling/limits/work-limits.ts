/**
 * All limits on how much work may be done at once, and for one request.
 *
 * One thread serves everybody. So work whose size a client, another agent or the data chooses is
 * done in turns (core/scheduling/limits/turns.ts), within these limits.
 */
import type { Millis } from "../../base/types/ids.ts";

/**
 * The longest turn. It is short because a write needs several steps of the event loop, and each
 * step may have to wait for a turn to end.
 */
export const turnMax: Millis = 2;

// ---- Reads

/**
 * Results up to this size are evaluated and encoded in a single turn, within a few milliseconds.
 */
export const singleTurnRowsMax = 2000;
export const singleTurnBytesMax = 1024 * 1024;
export const singleTurnGatewayLinksMax = 500;

/**
 * A list whose encoding is larger is not held, but streamed
 * (core/interfaces/operations/large-results.ts).
 */
export const heldResponseBytesMax = 16 * 1024 * 1024;

/** The maximum size of one page of changes. A slow reader keeps the page in memory. */
export const changesPageBytes = 4 * 1024 * 1024;

/** The maximum number of names in one intention match request. */
export const intentionMatchNamesMax = 64;

/** Limits for KV subtrees. `bytes` counts all values together. */
export interface KvTreeLimits {
  readonly rows: number;
  readonly bytes: number;
}

/**
 * The limit for the subtrees that a read-only transaction reads. Without it, one transaction could
 * read the whole table 64 times.
 */
export const readTxnTreesMax: KvTreeLimits = { rows: 1_000_000, bytes: 256 * 1024 * 1024 };

// ---- Requests

/**
 * Limits for the JSON of a request. An object with very many fields costs the engine several
 * microseconds for each, and the parser cannot pause.
 */
export interface JsonLimits {
  /** All values together, also those within others. */
  readonly values: number;
  /**
   * The fields of all objects together. An empty object counts as one, and so does a null in a
   * list, because each may become a record. The 2nd to 64th field of an object count half, so a
   * transaction with 128 of the fullest services has about 7,000.
   */
  readonly fields: number;
}
export const jsonBodyLimits: JsonLimits = { values: 50_000, fields: 8000 };
/** A config entry may list thousands of intentions or routes, each with about five fields. */
export const configEntryJsonLimits: JsonLimits = { values: 100_000, fields: 25_000 };
/** The fields of an object up to this size cost less. A service may have as much metadata. */
export const smallObjectFieldsMax = 64;

/**
 * The maximum nesting depth of free-form data, such as a proxy's `Config`. Together with the
 * enclosing response, it must fit the wire format's depth limit, or no client agent could read a
 * list that contains it.
 */
export const freeFormDepthMax = 16;

// ---- Filters. One step is the cost of comparing a character: about five nanoseconds.

export interface StepLimits {
  readonly steps: number;
  /** The maximum number of steps without yielding to the event loop. */
  readonly stepsAtOnce: number;
}

/** About ten milliseconds, for compiling a filter and for each row. */
const stepsAtOnce = 2_000_000;
/** About a second of work, split into turns. */
export const multiTurnFilterLimits: StepLimits = { steps: 200_000_000, stepsAtOnce };
/** The limits for filtering a small result, which is evaluated in a single turn. */
export const singleTurnFilterLimits: StepLimits = { steps: 8_000_000, stepsAtOnce };
/** For the filters of a user event, which every agent applies to each of its services. */
export const eventFilterLimits: StepLimits = { steps: 4_000_000, stepsAtOnce };
/** A whole event may have only 512 bytes, so a longer filter could never be sent. */
export const eventFilterLengthMax = 512;
/** For all filters of a Serf query, which every member applies at once. */
export const serfQueryFilterLimits: StepLimits = { steps: stepsAtOnce, stepsAtOnce };

// ---- Regular expressions. The largest takes some tens of milliseconds to compile.

export const regexpLengthMax = 16 * 1024;
/** Enough for a list of names of the full length. Counted repetitions, like `{1000}`, multiply. */
export const regexpInstructionsMax = 20_000;
/** The parts of a pattern with all repetitions expanded. Some, like `()`, need no instruction. */
export const regexpExpandedPartsMax = 32_000;

// ---- Prepared queries

/**
 * The maximum length of a query as JSON. Anyone who knows a session's ID may create queries for it.
 */
export const preparedQueryJsonLengthMax = 16 * 1024;
/** For an update of a query that came from Consul, and is beyond that limit already. */
export const movedQueryJsonLengthMax = 512 * 1024;
/** Bounded because the log entry that invalidates a session also deletes all of its queries. */
export const preparedQueriesPerSessionMax = 64;
/** The maximum length of a stored or requested name: twice the longest DNS name. */
export const preparedQueryNameLengthMax = 512;
/** For filling in one template. */
export const queryTemplateLimits: StepLimits = { steps: stepsAtOnce, stepsAtOnce };

// ---- The rules of ACLs, in characters. A rule has about fifty.

/** Rules are parsed in turns, so one policy may have all that a token may have. */
export const policyCharactersMax = 4 * 1024 * 1024;
/** A policy as JSON, which escapes the quotes and line breaks of its rules. */
export const policyJsonLengthMax = 2 * policyCharactersMax;
/** The links or identities of each kind that a token or role may be given. */
export const aclLinksMax = 5000;
/** In JSON, a list of blocks shares one name. This counts the name once for each block. */
export const repeatedBlockNamesLengthMax = 2 * 1024 * 1024;
/**
 * The limit for all policies and identities of a token and its roles. Compiling that much takes
 * about a second, split into turns.
 */
export const tokenRulesCharactersMax = 4 * 1024 * 1024;
/** An identity or a templated policy counts as a text of this length. */
export const aclIdentityCharacterCost = 256;
/** The rules of a token up to this size are compiled without a pause. */
export const singleTurnAclRulesLengthMax = 4096;
/** The maximum number of distinct larger rule sets that are queued for compilation. */
export const pendingAclCompilationsMax = 4096;

// ---- Entries of the log. Numbers alone bound them, never time or memory, because every server and
// every replay must come to the same result.

/**
 * The largest command. Codecs and snapshots accept a little more in one item, which leaves room for
 * what they add.
 */
export const commandBytesMax = 63 * 1024 * 1024;

/** The trees that a transaction may read if it also writes. They are read while it is applied. */
export const writeTxnTreesMax: KvTreeLimits = { rows: singleTurnRowsMax, bytes: 8 * 1024 * 1024 };
/** The services, checks and locks that one transaction may delete by cascade. About 50 ms. */
export const cascadedDeletesPerTxnMax = 5000;
/** The work for one discovery chain. A route, split or failover target takes about five steps. */
export const chainStepsMax = 25_000;
export const splitterDepthMax = 16;
/** The work for all chains that one change of a config entry affects. About 200 ms. */
export const chainRevalidationStepsMax = 100_000;
/** Checks in one registration. */
export const checksPerRegistrationMax = 1000;
/** The total length of the node and service names in the index keys of one entry's checks. */
export const checkKeyNamesTotalLengthMax = 1024 * 1024;
/** The intentions of one destination, which one entry replaces. Up to about 150 ms. */
export const intentionsPerDestinationMax = 5000;
export const intentionsBytesMax = 4 * 1024 * 1024;
/** Up to this many intentions of a destination all get the index of a change to one of them. */
export const reindexedIntentionsMax = 1000;
/** The lower limits of data format 1. They apply when its logs are replayed. */
export const formatOneLimits = {
  intentionsPerDestination: 1000,
  intentionsBytes: 512 * 1024,
  chainSteps: 5000,
  chainRevalidationSteps: 50_000,
} as const;
/** The most locks of a session that one log entry releases. */
export const lockReleasesPerLogEntryMax = 500;
/** The most rows that one log entry deletes, if a node or check has many. */
export const rowDeletesPerLogEntryMax = 100;
/** Deleted trees whose keys are remembered one by one. A larger tree is a single change. */
export const itemizedTreeDeleteMax: KvTreeLimits = { rows: 1000, bytes: 2 * 1024 * 1024 };
/** How many old changes and key versions one log entry prunes after their limit was lowered. */
export const historyPrunedPerLogEntryMax = 10_000;
/**
 * The agent cache keeps this many watched results, and as many fetched ones
 * (docs/guides/services.md).
 */
export const cacheEntriesMax = 2048;
export const cacheBytesMax = 64 * 1024 * 1024;
/**
 * The maximum length of a watched query with its token. A server may hold it for days after the
 * caller has disconnected.
 */
export const cacheKeyLengthMax = 4096;

/** A larger change is not remembered, because it must fit into one frame of a snapshot. */
export const changeBytesMax = 16 * 1024 * 1024;
/** The most versions that can be kept of one key. They are read in one turn. */
export const versionsPerKeyMax = 1000;
/** The largest configurable retention. Each snapshot copies one pointer for each retained row. */
export const retainedChangesMax = 1_000_000;
export const retainedHistoryBytesMax = 512 * 1024 * 1024;
/** Each write of a key is compared with all prefixes that have their own number of versions. */
export const historyPrefixesMax = 256;
export const historyPrefixLengthMax = 1024;

/** The longest output with which a check may change its status while the memory is full. */
export const memoryFullCheckOutputMax = 128;

/**
 * The size of a segment of the write-ahead log. All segments are read at startup, so they are
 * small, to retain few entries that a snapshot already covers.
 */
export const walSegmentBytes = 4 * 1024 * 1024;
