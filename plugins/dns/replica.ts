/**
 * DNS with `read_threads`. A replica answers from its own catalog, and asks the recursors itself.
 * It passes a packet on to the main thread if any step of the look-up needs a prepared query or
 * another datacenter, and while it is not serving.
 */
import { copyOf } from "../../core/dns/packets.ts";
import { type Link, topic } from "../../core/threads/link.ts";
import type { Bytes } from "../../core/types/bytes.ts";
import { AgentError } from "../../core/types/errors.ts";
import type { Answer } from "./server.ts";
import { createAnswer, createSockets, type DnsParts, type DnsSockets } from "./sockets.ts";

const questions = topic<Parameters<Answer>, Bytes | undefined>("dns.question");

interface ReplicaParts extends Omit<DnsParts, "agent"> {
  readonly agent: Omit<DnsParts["agent"], "queries">;
  readonly link: Link;
  readonly isServing: () => boolean;
}

/** The main thread's side. */
export function answerForwardedQuestions(link: Link, answer: Answer): void {
  link.serve(questions, async (question) => {
    const reply = await answer(...question);
    return reply && copyOf(reply);
  });
}

/** Returns the ways in which a replica listens for questions. */
export function dnsSocketsOfReplica({ agent, runtime, logger, link, isServing }: ReplicaParts): DnsSockets {
  const drop = (): undefined => void runtime.metrics.counter("dns.queries_dropped").add(1);
  const forward: Answer = (packet, transport, host) => link.call(questions, [copyOf(packet), transport, host]).catch(drop);
  const parts = { agent: withOwnCatalogOnly(agent), runtime, logger };
  const answer = createAnswer(parts, forward);
  return createSockets(parts, (packet, transport, host) => (isServing() ? answer : forward)(packet, transport, host));
}

/** A server's DNS fills the cache only from prepared queries and other datacenters. */
function withOwnCatalogOnly(agent: ReplicaParts["agent"]): DnsParts["agent"] {
  const notHere = new AgentError("not-here", { message: "Only the main thread can answer this question" });
  const refuse = (): Promise<never> => Promise.reject(notHere);
  return {
    ...agent,
    get config() {
      return agent.config;
    },
    queries: { execute: refuse },
    cache: { sharedNow: (key, token) => agent.cache.sharedNow(key, token), readShared: refuse, fetch: refuse },
  };
}
