/** The names on which agents, commands and the rendezvous server must agree. */

/**
 * Matches the name of a cluster at a rendezvous server, such as "me/infrastructure". Both parts can
 * stand in the path of a URL as they are.
 */
export const infrastructureNamePattern = /^\w[\w.-]{0,63}\/\w[\w.-]{0,63}$/;

/**
 * Returns the URL of a rendezvous server without a slash at its end, or undefined if `endpoint` is
 * none. HOST:PORT means HTTPS, so that a token travels in the clear only on request.
 */
export function parseRendezvousUrl(endpoint: string): string | undefined {
  const url = (endpoint.includes("://") ? endpoint : `https://${endpoint}`).replace(/\/$/, "");
  return /^https?:\/\/(?:[\w.-]+|\[[\da-fA-F:.]+\])(?::\d{1,5})?(?:\/[\w.~%-]+)*$/.test(url) ? url : undefined;
}
