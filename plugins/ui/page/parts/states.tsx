/** The cards that stand in the place of data. */
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { isUnknownToken, parsePermissionDenied } from "../base/denial.ts";
import { type LiveResult, useLive } from "../base/live.ts";
import { href, setQuery } from "../base/router.ts";
import { settings } from "../base/settings.ts";
import { minute } from "../base/time.ts";
import { Button } from "./button.tsx";
import { CopyableLine } from "./copy.tsx";
import { Icon } from "./marks.tsx";
import { t } from "./messages.ts";
import { explainError, NoticeErrorDetails } from "./notices.tsx";

const loadingDelay = 300;

export function Empty({ icon, title, children }: { icon: string; title: string; children?: ComponentChildren }) {
  return (
    <section class="card note-card">
      <Icon name={icon} />
      <h2>{title}</h2>
      {children}
    </section>
  );
}

/** Stands in the place of a list whose search, the address's `q`, finds nothing. */
export function NoMatch({ title }: { title: string }) {
  return (
    <Empty icon="search" title={title}>
      <p>
        <Button class="tiny" onClick={() => setQuery({ q: "" })}>
          {t.clearSearch}
        </Button>
      </p>
    </Empty>
  );
}

/** A skeleton. It appears after a delay, so that a quick response causes no flicker. */
export function Loading() {
  const [isVisible, setVisible] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setVisible(true), loadingDelay);
    return () => clearTimeout(timer);
  }, []);
  if (!isVisible) return null;
  return (
    <section class="card note-card" aria-busy="true">
      <h2>{t.loading}</h2>
      {["82%", "64%", "73%"].map((width) => (
        <div key={width} class="bone" style={{ width }} />
      ))}
    </section>
  );
}

interface Permission {
  /** A plural in the user's language, such as "keys", or the name of the one thing asked for. */
  readonly things: string;
  /** The ACL rule that allows reading them. */
  readonly rule: string;
}

const isOwnTokenUnknown = (error: Error | undefined): boolean =>
  error !== undefined && isUnknownToken(error.message) && settings.token.value !== "";

/** `isEmptyList` is for a list that ACLs may have emptied. The token may still read a part. */
export function NoPermission({ things, rule, isEmptyList }: Permission & { isEmptyList?: boolean }) {
  const { data: token, error } = useLive<{ AccessorID: string }>("acl/token/self", { every: minute });
  if (isOwnTokenUnknown(error)) return <UnknownToken />;
  return (
    <Empty icon="lock" title={isEmptyList ? t.seesNone(things) : t.mayNotRead(things)}>
      <p class="dim">{isEmptyList ? t.ruleForAll : t.ruleNeeded}</p>
      <CopyableLine text={rule} long />
      {token && (
        <p class="small dim">
          {t.accessor} <code>{token.AccessorID}</code>
        </p>
      )}
      <SignInLink />
    </Empty>
  );
}

function UnknownToken() {
  return (
    <Empty icon="lock" title={t.unknownToken}>
      <p class="dim">{t.unknownTokenCauses}</p>
      <SignInLink />
    </Empty>
  );
}

function SignInLink() {
  return (
    <p>
      <a class="btn tiny" href={href(["sign-in"])}>
        {t.signIn}
      </a>
    </p>
  );
}

export function Failure({ error }: { error: unknown }) {
  const explained = explainError(error);
  return (
    <Empty icon="x" title={t.unreadable}>
      <p class="dim">{explained.text}</p>
      <NoticeErrorDetails {...explained} />
    </Empty>
  );
}

/** Says why a live query has no data. */
export function LoadingOrError({ live: { error }, things, rule }: { live: LiveResult<unknown> } & Permission) {
  if (error === undefined) return <Loading />;
  if (error.status !== 403) return <Failure error={error} />;
  if (isOwnTokenUnknown(error)) return <UnknownToken />;
  return <NoPermission things={things} rule={parsePermissionDenied(error.message)?.rule ?? rule} />;
}
