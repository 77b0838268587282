/** The agent's busiest callers, by node, by token or by operation. */
import { useLive } from "../base/live.ts";
import { displayName, formatCount } from "../base/messages.ts";
import { route, setQuery } from "../base/router.ts";
import { Card } from "../catalog/detail.tsx";
import { namesText } from "../catalog/messages.ts";
import { SegmentedControl, Table } from "../parts/parts.ts";
import { t } from "./messages.ts";

interface BusiestCallers {
  readonly Seconds: number;
  readonly Requests: number;
  readonly Sources: readonly { readonly Address: string; readonly Nodes: readonly string[]; readonly Requests: number }[];
  readonly Tokens: readonly { readonly AccessorID: string; readonly Description: string; readonly Requests: number }[];
  readonly Operations: readonly { readonly Operation: string; readonly Requests: number }[];
}

interface Row {
  /** An address, an accessor ID or an operation. */
  readonly id: string;
  /** Ready to be shown, or "" if there is only the ID. */
  readonly name: string;
  readonly requests: number;
}

type Grouping = "node" | "token" | "operation";

const pollInterval = 3000;
/** Several agents may share one address. */
const nodesMax = 5;

/** Shows nothing for HashiCorp's Consul, which responds with 404. */
export function Callers() {
  const { data } = useLive<BusiestCallers>("agent/callers", { every: pollInterval, query: { dc: undefined } });
  if (!data) return null;

  const groupings: readonly Grouping[] = data.Tokens.length > 0 ? ["node", "token", "operation"] : ["node", "operation"];
  const grouping = groupings.find((known) => known === route.value.query.get("callers")) ?? "node";
  const choice = (
    <SegmentedControl
      key="grouping"
      label={t.groupCallers}
      value={grouping}
      options={groupings.map((known) => [known, t.callerGroupings[known]] as const)}
      onChange={(callers) => setQuery({ callers })}
    />
  );
  return (
    <Card title={t.callers} beside={[<span key="gap" class="grow" />, choice]}>
      <Table
        label={t.callers}
        columns={[
          { label: t.callerGroupings[grouping] },
          { label: t.requests, class: "num" },
          { label: t.perSecond, class: "num no-phone optional-1" },
          { label: t.shareOfRequests, class: "num" },
        ]}
        rows={rowsOf(data, grouping)}
        keyOf={({ id }) => id}
        cells={({ id, name, requests }) => (
          <>
            <td class="max">
              <div class="name plain">
                <span class="cut">
                  <span class="medium">{name || displayName(id)}</span> {name && <span class="dim">{displayName(id)}</span>}
                </span>
              </div>
            </td>
            <td class="fit num">{formatCount(requests)}</td>
            <td class="fit num no-phone optional-1">{(requests / data.Seconds).toFixed(1)}</td>
            <td class="fit num">{Math.round((100 * requests) / data.Requests)} %</td>
          </>
        )}
      />
      <p class="pad small faint">{t.callersPeriod(data.Requests, data.Seconds)}</p>
    </Card>
  );
}

function rowsOf({ Sources, Tokens, Operations }: BusiestCallers, grouping: Grouping): readonly Row[] {
  if (grouping === "node")
    return Sources.map((row) => ({ id: row.Address, name: namesText(row.Nodes, nodesMax), requests: row.Requests }));
  if (grouping === "operation") return Operations.map((row) => ({ id: row.Operation, name: "", requests: row.Requests }));
  return Tokens.map((row) => ({
    id: row.AccessorID || t.invalidToken,
    name: displayName(row.Description),
    requests: row.Requests,
  }));
}
