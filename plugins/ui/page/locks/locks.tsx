/**
 * The page Locks: sessions, and the locks and semaphores that they hold.
 *
 *   claims.ts       joins sessions and keys
 *   use-claims.ts   keeps them up to date
 *   lock-entries.ts finds the keys of locks among all keys
 *   release.ts      releases a key, or ends a session
 *   cells.tsx       the cells that this page shares with locks-of.tsx, the card of a node
 */

import { displayName } from "../base/messages.ts";
import { href, route, setQuery } from "../base/router.ts";
import { CopyableLine, Empty, Failure, LoadingOrError, NoMatch, NoPermission, SearchField, Table } from "../parts/parts.ts";
import { useDenied } from "../sign-in/access.ts";
import { ButtonsCell, KeyCell, TimeCells } from "./cells.tsx";
import type { Claim } from "./claims.ts";
import { t } from "./messages.ts";
import { destroySessionCommand, releaseCommand, sessionName } from "./release.ts";
import { useClaims } from "./use-claims.ts";

const rule = 'session_prefix "" { policy = "read" }';

const columnClasses = ["", "", "optional-2", "optional-1"];

export function Page() {
  const { claims, since, sessions, keysError, isPartial } = useClaims();
  const count = (...kinds: Claim["kind"][]) => claims?.filter(({ kind }) => kinds.includes(kind)).length ?? 0;
  const counts = t.counts({ held: count("lock", "slot"), waiting: count("waiting", "queued") });
  return (
    <>
      <div class="head">
        <h1>{t.title}</h1>
        {claims?.[0] && !keysError && <span class="faint">{isPartial ? t.visible(counts) : counts}</span>}
      </div>
      <div class="stack">
        {keysError && <Failure error={keysError} />}
        {claims === undefined ? (
          <LoadingOrError live={sessions} things={t.sessions} rule={rule} />
        ) : claims.length === 0 ? (
          <NoSessions isFiltered={sessions.filtered === true} />
        ) : (
          <>
            <Claims claims={claims} since={since} />
            {isPartial && <p class="small dim">{t.partial}</p>}
          </>
        )}
      </div>
    </>
  );
}

function Claims({ claims, since }: { claims: readonly Claim[]; since: (claim: Claim) => string | undefined }) {
  const search = route.value.query.get("q") ?? "";
  const wanted = search.toLowerCase().split(" ");
  const rows = claims.filter(({ path, session: { ID, Name, Node } }) =>
    wanted.every((word) => `${path} ${ID} ${Name} ${Node}`.toLowerCase().includes(word)),
  );
  return (
    <>
      <SearchField label={t.search} value={search} onInput={(q) => setQuery({ q })} />
      {rows.length === 0 ? (
        <NoMatch title={t.noMatch(displayName(search))} />
      ) : (
        <section class="card">
          <Table
            label={t.title}
            columns={[
              ...t.columns.map((label, at) => ({ label, class: columnClasses[at] ?? "" })),
              { label: t.actions, unseen: true },
            ]}
            rows={rows}
            keyOf={({ session, path }) => session.ID + path}
            cells={(claim) => <Cells claim={claim} since={since(claim)} />}
            commands={(claim) => [destroySessionCommand(claim.session), releaseCommand(claim) ?? []].flat()}
          />
        </section>
      )}
    </>
  );
}

function Cells({ claim, since }: { claim: Claim; since: string | undefined }) {
  const { session } = claim;
  return (
    <>
      <KeyCell claim={claim} />
      <td class="max under">
        <div class="name plain holder" title={session.ID}>
          <span class="cut">
            {sessionName(session)} ·{" "}
            <a class="link" href={href(["nodes", session.Node])} title={displayName(session.Node)}>
              {displayName(session.Node)}
            </a>
          </span>
        </div>
      </td>
      <TimeCells claim={claim} since={since} />
      <ButtonsCell claim={claim} />
    </>
  );
}

function NoSessions({ isFiltered }: { isFiltered: boolean }) {
  const denied = useDenied("session");
  if (denied === undefined) return null;
  if (denied || isFiltered) return <NoPermission isEmptyList things={t.sessions} rule={rule} />;
  return (
    <Empty icon="locks" title={t.none}>
      <p class="dim">{t.purpose}</p>
      <CopyableLine text="consul lock jobs/nightly sleep 60" />
    </Empty>
  );
}
