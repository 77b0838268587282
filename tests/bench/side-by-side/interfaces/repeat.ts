/** Runs `operation` again and again, at least once. Returns how often it ran. */
export async function repeatFor(milliseconds: number, operation: () => Promise<unknown>): Promise<number> {
  const deadline = performance.now() + milliseconds;
  let count = 0;
  do {
    await operation();
    count++;
  } while (performance.now() < deadline);
  return count;
}
