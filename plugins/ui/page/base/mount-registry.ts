import { useLayoutEffect, useRef } from "preact/hooks";

/** The offers of the mounted components, the newest first. */
export type MountRegistry<Offer> = { current: Offer }[];

/** Keeps the latest `offer` in the list while the component is mounted. */
export function useMountRegistry<Offer>(offers: MountRegistry<Offer>, offer: Offer): void {
  const latest = useRef(offer);
  latest.current = offer;
  useLayoutEffect(() => {
    offers.unshift(latest);
    return () => void offers.splice(offers.indexOf(latest), 1);
  }, [offers]);
}
