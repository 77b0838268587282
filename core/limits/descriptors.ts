/** How the file descriptors of the process limit incoming connections. */

/**
 * Assumed maximum number of file descriptors where the system does not report it. Node and Deno
 * raise the limit of the process as far as they may.
 */
export const descriptorsAssumed = 8192;
/** Most descriptors that are kept back for the agent's own work. */
const keptBackMax = 1024;

export const descriptorsRemedy = "Raise the limit of open files (ulimit -n, or LimitNOFILE in systemd)";

/** The connections of all clients together. A third of the descriptors is kept back, or 1,024. */
export function connectionSlots(descriptors: number): number {
  return descriptors - Math.min(Math.ceil(descriptors / 3), keptBackMax);
}

/** The descriptors for so many connections of one client, which gets half of the slots. */
export function descriptorsForClient(connections: number): number {
  const slots = 2 * connections;
  return slots + Math.min(connections, keptBackMax);
}
