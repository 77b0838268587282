/** The parts of the rendezvous server that `consul rendezvous` uses. */

export { callRendezvous, type RendezvousCall } from "./client.ts";
export { fileStorage } from "./file-storage.ts";
export { createRendezvous, type Rendezvous, type RendezvousOptions } from "./rendezvous.ts";
export type { TokenInfo } from "./tokens.ts";
