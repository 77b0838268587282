import type { ComponentChildren } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { displayName } from "../../base/messages.ts";
import { durationText, now, timeText } from "../../base/time.ts";
import { Button, discardDraft, HealthIcon, SegmentedControl } from "../../parts/parts.ts";
import { type Draft, keyDrafts, pairOf } from "../drafts.ts";
import { t as page } from "../messages.ts";
import { PathBar } from "../path-bar.tsx";
import { DiffPane } from "../source.tsx";
import { type Entry, textOf } from "../store/pairs.ts";
import type { Version } from "../store/store.ts";
import { merge, mergedText, type Region, type Resolution, type Side, sides } from "../text/merge.ts";
import { nestedSettingPath, parseSettingLine } from "../text/summary.ts";
import { formatOf } from "../text/text.ts";
import { comparableTextOf, t } from "./messages.ts";

interface ConflictProps<Theirs = Entry | null> {
  readonly path: string;
  readonly draft: Draft;
  readonly theirs: Theirs;
  readonly versions: readonly Version[];
}

/** Writes nothing: the user's choice goes back to the editor, where they review and save it. */
export function Conflict(props: ConflictProps) {
  const { path, draft, theirs } = props;
  const drafts = keyDrafts();
  const canMerge = theirs !== null && textOf(theirs) !== undefined && draft.binary === undefined;
  return (
    <div class="edit wide">
      <PathBar path={path}>
        <Button class="tiny bare" onClick={() => drafts.change(path, { theirs: undefined })}>
          {t.backToMine}
        </Button>
        <Button class="tiny bare" onClick={() => discardDraft({ isUnsaved: true, discard: () => drafts.end(path) })}>
          {t.discard}
        </Button>
      </PathBar>
      {canMerge ? <Merge {...props} theirs={theirs} /> : <Replacement {...props} />}
    </div>
  );
}

/** For a deleted key and for binary values. */
function Replacement({ path, draft, theirs }: ConflictProps) {
  const keepMine = () => keyDrafts().rebase(path, { ...draft, base: theirs ?? undefined, theirs: undefined });
  return (
    <>
      <Banner title={theirs ? t.overtaken("") : t.becameDeleted}>{theirs ? t.cannotMerge : t.notRecreated}</Banner>
      {theirs && (
        <div class="diff">
          {sides.map((side) => {
            const pair = side === "mine" ? pairOf(path, draft) : theirs;
            return (
              <DiffPane key={side} label={t.headings[side]} text={comparableTextOf(pair)} format={undefined}>
                {t.flags} {pair.Flags}
              </DiffPane>
            );
          })}
        </div>
      )}
      <div class="bar last">
        <Button onClick={keepMine}>{t.keepMine}</Button>
      </div>
    </>
  );
}

function Merge({ path: key, draft, theirs, versions }: ConflictProps<Entry>) {
  const texts = { base: (draft.base && textOf(draft.base)) ?? "", mine: draft.text, theirs: textOf(theirs) ?? "" };
  const merged = useMemo(() => merge(texts), [draft]);
  const [choices, setChoices] = useState<ReadonlyMap<Region, Resolution>>(new Map());
  const disputes = merged.regions.filter(({ verdict }) => verdict === "dispute");
  const time = versions.find(({ Version }) => Version === theirs.ModifyIndex)?.Time;
  const savedAt = time ? Date.parse(time) : undefined;
  const baseFlags = draft.base?.Flags ?? "0";
  const areFlagsDisputed = new Set([baseFlags, draft.flags, theirs.Flags]).size === 3;
  const [chosenFlags, setChosenFlags] = useState<string>();
  const isDecided = choices.size === disputes.length && (!areFlagsDisputed || chosenFlags !== undefined);
  const finish = () => {
    const text = mergedText(merged, (dispute) => choices.get(dispute) ?? "both");
    const flags = chosenFlags ?? (draft.flags === baseFlags ? theirs.Flags : draft.flags);
    keyDrafts().rebase(key, { base: theirs, text, flags, isMerged: true });
  };
  const lines = (...verdicts: Region["verdict"][]) =>
    merged.regions
      .filter(({ verdict }) => verdicts.includes(verdict))
      .reduce((sum, { mine, theirs }) => sum + Math.max(mine.length, theirs.length), 0);
  const differing = lines(...sides, "dispute");
  return (
    <>
      <Banner title={t.overtaken(savedAt === undefined ? "" : durationText(now.value - savedAt))}>
        {differing === 0 ? t.sameText : t.differences({ all: differing, merging: lines(...sides) })}{" "}
        {draft.flags !== theirs.Flags && t.flagsDiffer}
      </Banner>
      <div class="diff">
        {sides.map((side) => (
          <DiffPane
            key={side}
            label={t.headings[side]}
            text={texts[side]}
            format={formatOf({ key, text: texts[side] })}
            marks={merged.marks[side]}
          >
            {side === "mine" ? page.unsaved : savedAt && t.savedAt(timeText(savedAt, "seconds"))}
            {draft.flags !== theirs.Flags && ` · ${t.flags} ${side === "mine" ? draft.flags : theirs.Flags}`}
          </DiffPane>
        ))}
      </div>
      <div class="bar last choices">
        <div class="grow">
          {disputes.map((region) => (
            <Dispute
              key={region}
              base={merged.base}
              region={region}
              value={choices.get(region)}
              onChange={(choice) => setChoices(new Map(choices).set(region, choice))}
            />
          ))}
          {areFlagsDisputed && (
            <div class="row wrap">
              <b>{t.flags}</b>
              <SegmentedControl
                label={t.flags}
                options={[
                  [draft.flags, `${t.owners.mine} ${draft.flags}`],
                  [theirs.Flags, `${t.owners.theirs} ${theirs.Flags}`],
                ]}
                value={chosenFlags ?? ""}
                onChange={setChosenFlags}
              />
            </div>
          )}
        </div>
        <Button class="main" off={isDecided ? undefined : t.chooseFirst} onClick={finish}>
          {t.merge}
        </Button>
      </div>
    </>
  );
}

function Banner({ title, children }: { title: string; children: ComponentChildren }) {
  const banner = useRef<HTMLDivElement>(null);
  // The focused editor has been removed. Focus the banner, so that a screen reader announces why.
  useLayoutEffect(() => banner.current?.focus(), []);
  return (
    <div ref={banner} class="banner" tabIndex={-1}>
      <HealthIcon health="warn" />
      <div class="grow">
        <b>{title}</b>
        <div class="small dim">{children}</div>
      </div>
    </div>
  );
}

function Dispute({
  base,
  region,
  value,
  onChange,
}: {
  base: readonly string[];
  region: Region;
  value: Resolution | undefined;
  onChange: (choice: Resolution) => void;
}) {
  const name = parseSettingLine(base[region.start])?.name;
  const isSetting =
    name !== undefined && sides.every((side) => region[side].length === 1 && parseSettingLine(region[side][0])?.name === name);
  const label = isSetting ? displayName(nestedSettingPath(base, region.start)) : t.line(region.start + 1);
  const brief = (lines: readonly string[]) =>
    (isSetting ? parseSettingLine(lines[0])?.value : lines.join(" ").trim()) || t.nothing;
  const option = (side: Side) => (
    <>
      {t.owners[side]} <code class="cut">{displayName(brief(region[side]))}</code>
    </>
  );
  const options = [...sides.map((side) => [side, option(side)] as const), ["both", t.owners.both] as const];
  return (
    <div class="row wrap">
      <b class="mono cut">{label}</b>
      <SegmentedControl<Resolution> label={label} options={options} value={value as Resolution} onChange={onChange} />
    </div>
  );
}
