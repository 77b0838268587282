/** Reads the answer of /v1/agent/members/warnings. */

/** An item of /v1/agent/warnings. */
export interface AgentWarning {
  readonly Code: string;
  readonly Severity: string;
  readonly Summary: string;
  readonly Cause: string;
  readonly Remedy: string;
  readonly Since: string;
  readonly Consequences: readonly string[];
}

export interface NodeWithWarnings {
  readonly Node: string;
  readonly Local: boolean;
  /** The summary of the warning that makes the node's health data out of date, or "". */
  readonly OutOfDateReason: string;
  readonly Warnings: readonly AgentWarning[];
}

export interface MemberWarnings {
  readonly Nodes: readonly NodeWithWarnings[];
  readonly Unsupported: readonly string[];
  readonly Pending: readonly string[];
  readonly Unknown: readonly string[];
  readonly Error: string;
}

/** The warnings of all nodes that have one code. */
export interface GroupedWarning {
  readonly code: string;
  readonly summary: string;
  readonly remedy: string;
  readonly isCritical: boolean;
  /** The earliest start, in milliseconds since 1970. */
  readonly since: number;
  readonly nodes: readonly string[];
  /** Those of `nodes` whose health data is out of date because of this warning. */
  readonly outOfDateNodes: readonly string[];
  /** The causes that the token may read. */
  readonly causes: readonly { readonly node: string; readonly cause: string }[];
  /** True if one of the warnings has other problems as consequences. */
  readonly hidesOthers: boolean;
}

interface Occurrence {
  readonly node: NodeWithWarnings;
  readonly warning: AgentWarning;
}

/** Critical groups come first, and then those with the most nodes. */
export function groupWarnings(nodes: readonly NodeWithWarnings[]): readonly GroupedWarning[] {
  const byCode = new Map<string, Occurrence[]>();
  for (const node of nodes) {
    for (const warning of node.Warnings) {
      const occurrences = byCode.get(warning.Code) ?? [];
      occurrences.push({ node, warning });
      byCode.set(warning.Code, occurrences);
    }
  }

  const groups = [...byCode.values()].map(toGroup);
  return groups.sort((a, b) => Number(b.isCritical) - Number(a.isCritical) || b.nodes.length - a.nodes.length);
}

function toGroup(all: readonly Occurrence[]): GroupedWarning {
  const namesOf = (some: readonly Occurrence[]) => [...new Set(some.map(({ node }) => node.Node))];
  const detailed = all.filter(({ warning }) => warning.Cause !== "");
  // A warning of a plugin has its own texts only where it has a cause, too.
  const { warning: example } = (detailed[0] ?? all[0]) as Occurrence;
  return {
    code: example.Code,
    summary: example.Summary,
    remedy: example.Remedy,
    isCritical: all.some(({ warning }) => warning.Severity === "critical"),
    since: all.reduce((earliest, { warning }) => Math.min(earliest, Date.parse(warning.Since)), Infinity),
    nodes: namesOf(all),
    outOfDateNodes: namesOf(all.filter(({ node, warning }) => node.OutOfDateReason === warning.Summary)),
    causes: detailed.map(({ node, warning }) => ({ node: node.Node, cause: warning.Cause })),
    hidesOthers: all.some(({ warning }) => warning.Consequences.length > 0),
  };
}
