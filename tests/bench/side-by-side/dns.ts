/** Measures DNS, for each kind of question. */
import type { Figure } from "./figures.ts";
import { dnsThroughput } from "./load.ts";
import { type BenchOptions, startServer } from "./options.ts";
import { registerServices } from "./services.ts";

export async function* dns(options: BenchOptions): AsyncGenerator<Figure> {
  const agent = await startServer(options);
  await registerServices(agent);
  for (const [name, question, dnsOptions] of [
    ["3 instances, A", "few.service.consul A"],
    ["3 instances, SRV", "few.service.consul SRV"],
    ["97 instances, A", "many.service.consul A"],
    ["a node, A", "node1.node.consul A"],
    ["no such record, AAAA", "few.service.consul AAAA"],
    ["no such service", "none.service.consul A", { rcode: "NXDOMAIN" }],
    ["an address, PTR", "1.0.1.10.in-addr.arpa PTR"],
    ["the zone, SOA", "consul SOA"],
    ["the zone, NS", "consul NS"],
    ["3 instances, A, over TCP", "few.service.consul A", { transport: "tcp" }],
  ] as const) {
    yield {
      name: `DNS: ${name}`,
      unit: "/s",
      value: await dnsThroughput(agent.ports.dns, question, options.seconds, dnsOptions),
    };
  }
}
