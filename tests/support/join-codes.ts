/** Manages join codes through an agent's HTTP API. */
import type { AgentHandle } from "../../adapters/compose/embed.ts";
import { defaultTerms, type JoinCodeTerms, type ListedJoinCode } from "../../core/catalog/model/join-code-records.ts";

/** The methods reject with the status and the text of an error. */
export function joinCodesAt(agent: Pick<AgentHandle, "fetch">, token = "") {
  async function ask(method: string, rest = "") {
    const reply = await agent.fetch(`/v1/operator/invites${rest}`, { method, headers: { "X-Consul-Token": token } });
    const body = await reply.text();
    if (!reply.ok) throw new Error(`${reply.status} ${body}`);
    return JSON.parse(body || "null");
  }
  return {
    async create({ ttl = defaultTerms.ttl, usesMax = defaultTerms.usesMax }: Partial<JoinCodeTerms> = {}) {
      const { ID, Code } = await ask("PUT", `?ttl=${ttl}ms&uses=${usesMax}`);
      return { id: ID as string, code: Code as string };
    },
    list: (): Promise<readonly ListedJoinCode[]> => ask("GET"),
    revoke: (id: string): Promise<unknown> => ask("DELETE", `/${id}`),
  };
}
