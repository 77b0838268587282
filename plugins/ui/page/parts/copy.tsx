import { useState } from "preact/hooks";
import { pageConfig } from "../base/base.ts";
import { displayName } from "../base/messages.ts";
import { Icon } from "./marks.tsx";
import { t } from "./messages.ts";
import { notify, runAndNotifyOnError } from "./notices.tsx";

const checkTime = 2000;

async function toClipboard(text: string): Promise<void> {
  if (isSecureContext) return navigator.clipboard.writeText(text);
  // Most agents speak plain HTTP, where browsers offer only `execCommand`.
  const fill = (event: ClipboardEvent) => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", fill);
  document.execCommand("copy");
  document.removeEventListener("copy", fill);
}

/** Makes a line that begins with `consul` work where that command is not installed. */
export const withLocalCommand = (line: string): string => line.replace(/^consul(?= )/, (name) => pageConfig.command || name);

/** Copies, and says so. */
export async function copyText(text: string): Promise<void> {
  await toClipboard(text);
  notify({ text: t.copied });
}

/** A line that is copied when it is clicked. A `long` one wraps. */
export function CopyableLine({ text: given, long }: { text: string; long?: boolean }) {
  const text = withLocalCommand(given);
  const [copied, setCopied] = useState(false);
  const run = async () => {
    await toClipboard(text);
    setCopied(true);
    setTimeout(() => setCopied(false), checkTime);
  };
  return (
    <button type="button" class={long ? "copy long" : "copy"} onClick={() => runAndNotifyOnError({ run })}>
      <span class="sr" aria-live="polite">
        {copied ? t.copied : t.copy}
      </span>
      <span class="cut">
        {long
          ? displayName(text)
              .split(" ")
              .map((word, at) => [at > 0 && " ", <span key={word}>{withLineBreaks(word)}</span>])
          : displayName(text)}
      </span>
      <Icon name={copied ? "check" : "copy"} />
    </button>
  );
}

/** Lets a DNS name wrap between its labels, and a URL after a slash. An IP address stays whole. */
export function withLineBreaks(text: string) {
  return text.split(/(?<=\.(?!\d)|\/)/).map((part, at) => [at > 0 && <wbr key={at} />, part]);
}
