/**
 * A value that is available now, or else a promise of it. Most DNS questions are answered without
 * waiting, and promises would slow them down.
 */
export type MaybePromise<Value> = Value | Promise<Value>;

export function then<From, To>(value: MaybePromise<From>, next: (value: From) => MaybePromise<To>): MaybePromise<To> {
  return value instanceof Promise ? value.then(next) : next(value);
}
