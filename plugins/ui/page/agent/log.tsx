/** The agent's log from the moment at which the page was opened. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { tabInFront } from "../base/connections.ts";
import { markInvisible } from "../base/messages.ts";
import { route, setQuery } from "../base/router.ts";
import { Card } from "../catalog/detail.tsx";
import { explainError } from "../parts/notices.tsx";
import { Button, copyText, SearchField, SegmentedControl } from "../parts/parts.ts";
import { linesMax, useLog } from "./log-stream.ts";
import { t } from "./messages.ts";

const levels = ["error", "warn", "info", "debug"] as const;
/** Within so many pixels of its end, the list scrolls along. */
const endDistanceMax = 24;

export function Log() {
  const { query } = route.value;
  const level = levels.find((one) => one === query.get("level")) ?? "info";
  const search = query.get("q") ?? "";
  const [isPaused, setPaused] = useState(false);
  const { lines, isConnected, error } = useLog(level, isPaused).value;
  const searchWords = search.toLowerCase().match(/\S+/g) ?? [];
  const shown = lines.filter(({ text }) => text === undefined || searchWords.every((term) => text.toLowerCase().includes(term)));
  const texts = shown.flatMap(({ text }) => (text === undefined ? [] : markInvisible(text)));
  const list = useRef<HTMLDivElement>(null);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    if (isAtEnd.current) list.current?.scrollTo(0, list.current.scrollHeight);
  });
  const onScroll = () => {
    const { scrollHeight, scrollTop, clientHeight } = list.current!;
    isAtEnd.current = scrollHeight - scrollTop - clientHeight < endDistanceMax;
  };
  const failure = error === undefined ? t.connecting : `${t.interrupted} ${explainError(error).details}`;
  const status = isPaused ? t.paused : !tabInFront.value ? t.otherTab : isConnected ? t.following(linesMax) : failure;
  return (
    <Card title={t.log}>
      <div class="pad stack">
        <div class="row wrap">
          <SearchField label={t.searchLog} value={search} onInput={(q) => setQuery({ q })} />
          <SegmentedControl<string>
            label={t.level}
            value={level}
            options={levels.map((one) => [one, t.levels[one]])}
            onChange={(chosen) => setQuery({ level: chosen })}
          />
          <Button icon={isPaused ? "play" : "pause"} onClick={() => setPaused(!isPaused)}>
            {isPaused ? t.resume : t.pause}
          </Button>
          <Button icon="copy" off={texts.length === 0 ? t.noLines : undefined} onClick={() => copyText(texts.join("\n"))}>
            {t.copy}
          </Button>
        </div>
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it. */}
        <div ref={list} class="term mono log" role="log" aria-live="off" aria-label={t.log} tabIndex={0} onScroll={onScroll}>
          {shown.map(({ id, text }) => (
            <p key={id} data-level={text === undefined ? "gap" : /\[(\w+)\]/.exec(text)?.[1]}>
              {text === undefined ? t.gap : markInvisible(text)}
            </p>
          ))}
          {texts.length === 0 && <p class="dim">{searchWords.length > 0 && lines.length > 0 ? t.noMatch : t.noLines}</p>}
        </div>
        <p class="small dim" role="status">
          {status}
        </p>
      </div>
    </Card>
  );
}
