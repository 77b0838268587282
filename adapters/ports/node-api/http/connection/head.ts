export interface HeaderLines {
  /** The header lines, each with CR LF at its end. */
  readonly lines: string;
  /** For finding names. Each character is at the same position as in `lines`. */
  readonly lowerCaseLines: string;
}

/** The head of a request. */
export interface RequestHead extends HeaderLines {
  readonly method: string;
  /**
   * Path and query as sent, starting with a slash. Only two requests have another target: "*" for
   * OPTIONS, and a host with its port for CONNECT.
   */
  readonly target: string;
  /** Number of bytes from the start of the request to the start of its body. */
  readonly length: number;
  /** The length of the body. 0 if it comes in chunks. */
  readonly contentLength: number;
  readonly chunked: boolean;
  /** Whether the connection closes after the response. */
  readonly close: boolean;
  /** The client waits for "100 Continue" before it sends the body. */
  readonly expectsContinue: boolean;
  /** The client speaks HTTP/1.0. */
  readonly isOld: boolean;
}

/**
 * A head is held several times: as text, as its parts, and as what the handler derives from them.
 */
export const headCopies = 6;

/**
 * The value of the first header with this name, without blanks around it. `name` must be in lower
 * case. The lines stay one text, because a table of many short headers would be far larger.
 */
export function headerIn({ lines, lowerCaseLines }: HeaderLines, name: string): string | undefined {
  let at = lowerCaseLines.indexOf(name);
  while (at >= 0) {
    const colon = at + name.length;
    const end = lines.indexOf("\r", at);
    const beginsLine = at === 0 || lines[at - 1] === "\n";
    if (beginsLine && lines[colon] === ":") return trimmedSlice(lines, colon + 1, end);
    at = lowerCaseLines.indexOf(name, end);
  }
  return undefined;
}

/**
 * The part of `text` between two positions, without the blanks around it. Only spaces and tabs are
 * blanks in HTTP, whereas `trim` removes much else.
 */
export function trimmedSlice(text: string, from: number, to: number): string {
  let first = from;
  let last = to;
  while (first < last && isBlank(text.charCodeAt(first))) first++;
  while (first < last && isBlank(text.charCodeAt(last - 1))) last--;
  return text.slice(first, last);
}

function isBlank(code: number): boolean {
  return code === 32 || code === 9;
}
