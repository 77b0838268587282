/** Omits the parts of a URL that often hold secrets: its user, password and query. */

/** A user and a password, which may contain "/", "?" or "#" by mistake. A number is a port. */
const userAndPassword = /^([^/]*\/\/)?[^/?#@:[]*:(?!\/\/|\d*(?:[/?#]|$))[^@]*@/;

export function withoutUserAndQuery(url: string): string {
  return url
    .replace(userAndPassword, "$1")
    .replace(/[?#].*/s, "")
    .replace(/^([^/]*\/\/)?[^/]*@/, "$1");
}

/** Redacts each URL that a text quotes, such as an error message or the output of a check. */
export function redactUrls(text: string): string {
  return text.replace(/(:\/\/)(?:[^\s/?]*@)?([^\s?]*)\S*?(?="?:?(?:\s|$))/g, "$1$2");
}
