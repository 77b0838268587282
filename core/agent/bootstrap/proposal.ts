/**
 * How a proposer asks the servers of a set, and what it concludes from their answers.
 *
 * A single refusal makes the bootstrap attempt void. The server that refuses is not enrolled and
 * never will be, and a bootstrap attempt needs all servers of its set.
 *
 * A disk or a network may be slower than any timeout. So a proposal goes on where it was, with the
 * same request and the same ballot, and an answer counts whenever it comes. The repetitions tell
 * the others that the proposer lives.
 */
import type { Clock } from "../../ports/clock.ts";
import { majority } from "../../raft/quorum.ts";
import type { Millis, NodeId } from "../../types/ids.ts";
import {
  type Accepted,
  type Ballot,
  compareBallots,
  type Attempt,
  type BootstrapAnswer,
  type BootstrapMessage,
  type Outcome,
} from "./messages.ts";

/** A request that is still pending after this time is repeated. */
const roundTime: Millis = 2000;

/** `to` may be this server itself. Resolves with undefined if there is no answer. Never rejects. */
export type AskBootstrap = (to: NodeId, message: BootstrapMessage) => Promise<BootstrapAnswer | undefined>;

export interface ProposalOptions {
  readonly clock: Clock;
  readonly ask: AskBootstrap;
  readonly attempt: Attempt;
  /** Round 0 is the initiator's. Any other must be promised durably by this server itself. */
  readonly ballot: Ballot;
}

export type Conclusion =
  | { readonly kind: "settled"; readonly outcome: Outcome; readonly refusal?: BootstrapNack }
  /** Another server proposes with a higher ballot. */
  | { readonly kind: "behind"; readonly promised: Ballot }
  /** A server of the set sees live servers that the initiator does not see. */
  | { readonly kind: "others" }
  /** Too few servers have answered yet. */
  | { readonly kind: "open"; readonly silent: readonly NodeId[] };

export interface BootstrapNack {
  readonly by: NodeId;
  readonly highest: number;
  readonly hasData: boolean;
}

interface Round {
  readonly answers: readonly (BootstrapAnswer | undefined)[];
  readonly silent: readonly NodeId[];
  readonly refusal: BootstrapNack | undefined;
  readonly behind: Ballot | undefined;
}

export class Proposal {
  readonly attempt: Attempt;
  readonly ballot: Ballot;
  readonly #options: ProposalOptions;
  #inquiry: QuorumRequest;
  /** Never changes once a server was asked to accept it: a ballot stands for one outcome. */
  #outcome: Outcome | undefined;

  constructor(options: ProposalOptions) {
    const { attempt, ballot } = options;
    this.attempt = attempt;
    this.ballot = ballot;
    this.#options = options;
    this.#inquiry = new QuorumRequest(
      options,
      ballot.round === 0 ? { kind: "enrol", attempt } : { kind: "prepare", attempt, ballot },
    );
  }

  /** Asks until there is a conclusion, or for one round. After "open" it may be called again. */
  async advance(): Promise<Conclusion> {
    const { attempt, ballot } = this.#options;
    if (this.#outcome === undefined) {
      const round = await this.#inquiry.round();
      const outcome = ballot.round === 0 ? enrolled(round) : promised(round);
      if (typeof outcome !== "string") return outcome;
      this.#outcome = outcome;
      this.#inquiry = new QuorumRequest(this.#options, { kind: "accept", attempt, ballot, outcome });
    }
    return accepted(await this.#inquiry.round(), this.#outcome);
  }
}

/** The initiator may propose "found" when all servers are enrolled. */
function enrolled(round: Round): Outcome | Conclusion {
  if (round.refusal !== undefined) return voided(round.refusal);
  if (round.silent.length > 0) return { kind: "open", silent: round.silent };
  return round.answers.some((answer) => answer?.kind === "enrolled" && answer.others.length > 0) ? { kind: "others" } : "found";
}

/**
 * In the place of a silent initiator, a server completes an outcome that may have been accepted. If
 * there is none, the bootstrap attempt becomes void.
 */
function promised(round: Round): Outcome | Conclusion {
  const promises = round.answers.filter((answer) => answer?.kind === "promised");
  if (round.refusal !== undefined) return voided(round.refusal);
  if (promises.length < majority(round.answers.length)) return tooFew(round);
  const known = promises.flatMap((answer): readonly Accepted[] => (answer.accepted === undefined ? [] : [answer.accepted]));
  const newest = known.sort((left, right) => compareBallots(right.ballot, left.ballot))[0];
  return newest?.outcome ?? "void";
}

function accepted(round: Round, outcome: Outcome): Conclusion {
  if (round.refusal !== undefined) return voided(round.refusal);
  const acceptances = round.answers.filter((answer) => answer?.kind === "accepted").length;
  return acceptances < majority(round.answers.length) ? tooFew(round) : { kind: "settled", outcome };
}

function voided(refusal: BootstrapNack): Conclusion {
  return { kind: "settled", outcome: "void", refusal };
}

function tooFew({ behind, silent }: Round): Conclusion {
  return behind === undefined ? { kind: "open", silent } : { kind: "behind", promised: behind };
}

const answerTo = { enrol: "enrolled", prepare: "promised", accept: "accepted", voided: "noted" } as const;

/** One request to all servers of a set. */
class QuorumRequest {
  readonly #options: ProposalOptions;
  readonly #message: BootstrapMessage;
  /** The last answer of each server. */
  readonly #answers = new Map<NodeId, BootstrapAnswer>();
  #onAnswer: () => void = () => {};

  constructor(options: ProposalOptions, message: BootstrapMessage) {
    this.#options = options;
    this.#message = message;
  }

  /** Asks all servers, unless late answers suffice. Ends when they do, or none is pending. */
  round(): Promise<Round> {
    const { clock, ask, attempt } = this.#options;
    return new Promise((resolve) => {
      if (this.#isDecided()) return resolve(this.#result());
      let left = attempt.servers.length;
      const end = (): void => {
        timer.cancel();
        this.#onAnswer = () => {};
        resolve(this.#result());
      };
      const timer = clock.after(roundTime, end);
      this.#onAnswer = () => this.#isDecided() && end();
      for (const { id } of attempt.servers)
        void ask(id, this.#message).then((answer) => {
          if (answer !== undefined && this.#isExpected(answer)) this.#answers.set(id, answer);
          this.#onAnswer();
          if (--left === 0) end();
        });
    });
  }

  /** An answer of any other kind counts as silence. */
  #isExpected({ kind }: BootstrapAnswer): boolean {
    return kind === answerTo[this.#message.kind] || kind === "refused" || kind === "behind";
  }

  /** True if further answers would change nothing. */
  #isDecided(): boolean {
    const { length } = this.#options.attempt.servers;
    // A server that has not heard of a bootstrap attempt yet must not hear first that it is void.
    if (this.#message.kind === "enrol") return this.#answers.size === length;
    let [wanted, behind] = [0, 0];
    for (const { kind } of this.#answers.values()) {
      if (kind === "refused") return true;
      if (kind === answerTo[this.#message.kind]) wanted++;
      else if (kind === "behind") behind++;
    }
    return wanted >= majority(length) || length - behind < majority(length);
  }

  #result(): Round {
    const { servers } = this.#options.attempt;
    const answers = servers.map(({ id }) => this.#answers.get(id));
    const silent: NodeId[] = [];
    let refusal: BootstrapNack | undefined;
    let behind: Ballot | undefined;
    for (const [at, answer] of answers.entries()) {
      const by = servers[at]?.id ?? "";
      if (answer?.kind === "refused") {
        // A refusal because of data tells more than one because of another bootstrap attempt.
        if (refusal?.hasData !== true) refusal = { by, highest: answer.highest, hasData: answer.hasData };
      } else if (answer?.kind === "behind") {
        if (behind === undefined || compareBallots(answer.promised, behind) > 0) behind = answer.promised;
      } else if (answer === undefined) silent.push(by);
    }
    return { answers, silent, refusal, behind };
  }
}
