/**
 * Turns of the engine's own event loop: between two of them every promise that can settle has
 * settled.
 */

/**
 * Turns asked for at once. One round of the event loop costs some microseconds, and takes all that
 * were asked for before it began.
 */
const turnsAtOnce = 64;

/**
 * Calls `act` once a turn until it gives false; resolves then. Rejects with what `act` throws.
 */
export function takeTurns(act: () => boolean): Promise<void> {
  return new Promise((resolve, reject) => {
    let over = false;
    const turn = (): void => {
      if (over) return;
      try {
        over = !act();
      } catch (error) {
        over = true;
        reject(error);
        return;
      }
      if (over) resolve();
    };
    const round = (): void => {
      if (over) return;
      for (let left = turnsAtOnce; left > 0; left--) setImmediate(turn);
      setImmediate(round);
    };
    round();
  });
}
