/** Asks the links for the instances of a service. */
import { encodeQuery, recordTypes } from "../../../core/dns/packets.ts";
import { pause } from "../../../core/ports/clock.ts";
import type { NetworkAddress } from "../../../core/ports/host.ts";
import type { Runtime } from "../../../core/ports/mod.ts";
import type { Cancel } from "../../../core/types/cancel.ts";
import type { Millis } from "../../../core/types/ids.ts";
import { DiscoveredInstances, type Question, type BrowseQuery } from "./instances.ts";
import { mdnsPort, openLinks } from "./mdns.ts";

/** Responders may hold an answer back for 120 ms (RFC 6762, section 6). */
const roundTime: Millis = 250;
/** The pauses between repeated questions begin with this one, and double (section 5.2). */
const repeatMin: Millis = 1000;
const followUpsMax = 8;

/**
 * Resolves with HOST:PORT of each instance, as soon as some are known and a round has added none,
 * or else at the timeout.
 */
export async function browse(
  runtime: Runtime,
  interfaces: readonly NetworkAddress[],
  sought: BrowseQuery & { readonly timeout: Millis },
  cancel: Cancel,
): Promise<readonly string[]> {
  const heard = new DiscoveredInstances(sought);
  const links = await openLinks(runtime, interfaces, ({ isResponse, answers, extras }, from) => {
    if (isResponse && from.port === mdnsPort) heard.add([...answers, ...extras], from);
  });
  const ask = ({ name, type }: Question): void => {
    const query = encodeQuery(name, type)?.fill(0, 2, 4); // without the flag for recursion
    if (query !== undefined) for (const link of links) link.send(query.slice());
  };
  let found: readonly string[] = [];
  for (let waited = 0, repeatAt = 0; waited < sought.timeout && !cancel.aborted; waited += roundTime) {
    if (waited >= repeatAt) {
      ask({ name: sought.service, type: recordTypes.PTR });
      repeatAt = 2 * repeatAt + repeatMin;
    }
    for (const question of heard.missing().slice(0, followUpsMax)) ask(question);
    await pause(runtime.clock, Math.min(roundTime, sought.timeout - waited), cancel);
    const before = found.length;
    found = heard.addresses();
    if (before > 0 && found.length === before) break;
  }
  await Promise.all(links.map((link) => link.close()));
  return found;
}
