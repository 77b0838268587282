/** `proconsul/rendezvous`: the rendezvous server as a fetch handler. It needs only web APIs. */

export type { RendezvousLimits } from "./limits.ts";
export { createRendezvous, type Rendezvous, type RendezvousOptions } from "./rendezvous.ts";
export { durableObjectStorage, memoryStorage, type RendezvousStorage } from "./storage.ts";
export type { TokenInfo } from "./tokens.ts";
