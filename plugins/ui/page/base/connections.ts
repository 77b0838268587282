/**
 * A browser opens six connections to an origin, for all of its tabs together. If blocking queries
 * held them all, every click would hang. So only the tab that was used last may block, on four
 * connections, and other queries poll. Web Locks would be simpler, but plain HTTP has none.
 */
import { signal } from "@preact/signals";

const blockingMax = 4;
let blocking = 0;

export const tabVisible = signal(!document.hidden);
export const tabInFront = signal(false);

const tabs = new BroadcastChannel("proconsul.front");
/** The latest claim wins. A tab that leaves the front posts 0. */
let claimedAt = 0;

function claim(): void {
  tabVisible.value = !document.hidden;
  if (document.hidden && !tabInFront.value) return;
  tabInFront.value = !document.hidden;
  claimedAt = document.hidden ? 0 : Date.now() + Math.random();
  tabs.postMessage(claimedAt);
}

tabs.onmessage = ({ data }: MessageEvent<number>) => {
  if (data === 0) claim();
  else if (data > claimedAt) tabInFront.value = false;
};
document.addEventListener("visibilitychange", claim);
addEventListener("focus", claim);
claim();

/** Returns the function that releases the connection, or undefined if the caller has to poll. */
export function tryReserveConnection(): (() => void) | undefined {
  if (!tabInFront.peek() || blocking === blockingMax) return undefined;
  blocking++;
  return () => blocking--;
}
