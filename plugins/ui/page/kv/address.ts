import { isUrlSafePath } from "../../../shared/kv-transactions.ts";
import { href, type Query, route } from "../base/router.ts";
import { isFolder } from "./store/pairs.ts";

/** The address of a key or folder. A path that does not fit a URL travels as a parameter. */
export function keyHref(path: string, query: Query = {}): string {
  return isUrlSafePath(path) ? href(["kv", ...path.split("/")], query) : href(["kv", ""], { path, ...query });
}

/** The address of a key's value. It differs from {@link keyHref} if the key ends in a slash. */
export const valueHref = (key: string, query: Query = {}): string => keyHref(key, { value: isFolder(key) && "1", ...query });

export const currentPath = (): string => route.value.query.get("path") ?? route.value.rest.join("/");
