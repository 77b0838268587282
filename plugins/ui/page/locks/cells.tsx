import { displayName } from "../base/messages.ts";
import { durationText, now } from "../base/time.ts";
import { keyHref } from "../kv/address.ts";
import { CommandButton, Icon, Time } from "../parts/parts.ts";
import type { Claim } from "./claims.ts";
import { t } from "./messages.ts";
import { releaseCommand } from "./release.ts";

export function KeyCell({ claim }: { claim: Claim }) {
  if (claim.kind === "idle") return <td class="max faint">{t.idle}</td>;
  return (
    <td class="max">
      <a class="name" href={keyHref(claim.path)}>
        <Icon name={claim.kind === "waiting" ? "pause" : "locks"} />
        <span class="cut mono" title={displayName(claim.path)}>
          {displayName(claim.path)}
        </span>
        {claim.kind !== "lock" && <span class="tag no-phone">{t[claim.kind](claim.limit)}</span>}
      </a>
    </td>
  );
}

export function TimeCells({ claim: { session }, since }: { claim: Claim; since: string | undefined }) {
  return (
    <>
      <td class="fit dim no-phone optional-2">
        {since && <Time at={Date.parse(since)}>{t.held(durationText(now.value - Date.parse(since)))}</Time>}
      </td>
      <td class="fit faint no-phone optional-1">
        {session.TTL ? `TTL ${session.TTL.replace(/\d(?=[a-z]+$)/, "$& ")}` : t.noTtl}
      </td>
    </>
  );
}

export function ReleaseButton({ claim }: { claim: Claim }) {
  return (
    <CommandButton class="tiny" icon={undefined} command={releaseCommand(claim)}>
      {t.release}
    </CommandButton>
  );
}
