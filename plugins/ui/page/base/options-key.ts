const numbers = new WeakMap<object, number>();
let count = 0;

/** A text that differs whenever the options do. A function equals only itself. */
export function optionsKey(options: object): string {
  return JSON.stringify(options, (_, value) => {
    if (typeof value !== "function") return value;
    if (!numbers.has(value)) numbers.set(value, count++);
    return numbers.get(value);
  });
}
