/** An alias of another node, or of a service there. It follows that node in the catalog. */
import type { NodeInfo } from "../../catalog/model/records.ts";
import { messageOf } from "../../types/errors.ts";
import { type AliasTarget, aliasOutcome, settled, targetMissing } from "./alias.ts";
import type { CheckOutcome } from "./checks.ts";

/** Reports a node now and after each change, until the returned function is called. */
export type FollowNode = (
  asked: { readonly node: string; readonly token: string },
  onAnswer: (found: NodeInfo | undefined) => void,
  onError: (error: unknown) => void,
) => () => void;

/** As in Consul, one failed call is tolerated, because each restart of a server causes one. */
const forgivenFailuresMax = 1;

export class RemoteAlias {
  /** Undefined until the servers have answered or failed. */
  outcome: CheckOutcome | undefined;
  readonly stop: () => void;

  constructor(follow: FollowNode, target: AliasTarget & { readonly token: string }, onOutcome: () => void) {
    let failures = 0;
    const report = (outcome: CheckOutcome): void => {
      this.outcome = outcome;
      onOutcome();
    };
    this.stop = follow(
      target,
      (found) => {
        failures = 0;
        report(outcomeOf(target, found));
      },
      (error) => {
        if (++failures > forgivenFailuresMax)
          report(settled("critical", `Failure checking aliased node or service: ${messageOf(error)}`));
      },
    );
  }
}

function outcomeOf(target: AliasTarget, found: NodeInfo | undefined): CheckOutcome {
  const { checks = [], services = [] } = found ?? {};
  const checksOf = (id: string) => checks.filter(({ serviceId }) => serviceId === id);
  if (target.service === "" && checksOf("").length === 0) return targetMissing(target);
  const serviceExists = (wanted: string) => services.some(({ id }) => id === wanted);
  // None of these checks is the alias itself, whatever their IDs are.
  return aliasOutcome("", target, { checksOf, serviceExists, targetOf: () => undefined });
}
