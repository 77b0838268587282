/** Omits the parts of a URL that often hold secrets: its user, password and query. */

export function redactUrl(url: string): string {
  return url.replace(/[?#].*/s, "").replace(/^([^/]*\/\/)?[^/]*@/, "$1");
}

/** Redacts each URL that a text quotes, such as an error message or the output of a check. */
export function redactUrls(text: string): string {
  return text.replace(/(:\/\/)(?:[^\s/?]*@)?([^\s?]*)\S*?(?="?:?(?:\s|$))/g, "$1$2");
}
