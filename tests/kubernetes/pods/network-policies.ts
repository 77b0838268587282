/** Translates the ingress rules of all NetworkPolicies into rules of nftables. */
import type { Informer } from "./informer.ts";
import type { ApiObject, Peer, Selector } from "./objects.ts";

/** A Pod that a policy selects receives only what a rule of some policy admits. */
export function policyRules(informer: Informer): string[] {
  const accept = ["ct state established,related accept"];
  const drop: string[] = [];
  for (const { metadata, spec } of informer.list("networkpolicies")) {
    if (spec.policyTypes.join() !== "Ingress") throw new Error("the egress rules of a NetworkPolicy are not implemented");
    const addressesOf = (peer: Peer) => peerAddresses(informer, peer, metadata.namespace);
    for (const target of addressesOf({ podSelector: spec.podSelector })) {
      drop.push(`ip daddr ${target} drop`);
      for (const { from, ports } of spec.ingress ?? []) {
        const sources = from?.flatMap(addressesOf) ?? ["0.0.0.0/0"];
        for (const match of ports?.map(({ protocol, port }) => `${protocol.toLowerCase()} dport ${port}`) ?? [""])
          accept.push(...sources.map((source) => `ip saddr ${source} ip daddr ${target} ${match} accept`));
      }
    }
  }
  return drop.length === 0 ? [] : [...accept, ...drop];
}

function peerAddresses(informer: Informer, { podSelector, namespaceSelector, ipBlock }: Peer, own: string | undefined): string[] {
  if (ipBlock?.except) throw new Error("ipBlock.except is not implemented");
  if (ipBlock) return [ipBlock.cidr];
  const namespaces = informer
    .list("namespaces")
    .filter((namespace) => (namespaceSelector ? isSelected(namespace, namespaceSelector) : namespace.metadata.name === own));
  return informer
    .list("pods")
    .filter((pod) => isSelected(pod, podSelector) && namespaces.some(({ metadata }) => metadata.name === pod.metadata.namespace))
    .flatMap(({ status }) => status.podIP ?? []);
}

function isSelected({ metadata }: ApiObject, { matchLabels = {}, matchExpressions }: Selector = {}): boolean {
  if (matchExpressions) throw new Error("matchExpressions is not implemented");
  return Object.entries(matchLabels).every(([key, value]) => metadata.labels?.[key] === value);
}
