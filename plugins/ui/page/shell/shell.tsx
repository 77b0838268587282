/**
 * The frame around every page.
 *
 *   pages.ts       the list of pages
 *   side-bar.tsx   the side bar, and the dock of a phone
 *   contact.tsx    the live mark, and banners about the agent and the leader
 *   palette.tsx    Ctrl-K; all-keys.tsx answers "?"
 *   undo-offers.tsx  the removals that can still be undone
 *   tab.tsx        title and icon of the browser's tab
 */
import { signal, useSignalEffect } from "@preact/signals";
import type { ComponentType } from "preact";
import { useErrorBoundary, useLayoutEffect } from "preact/hooks";
import { cacheScope, isTokenRejected } from "../base/agent.ts";
import { assetUrl } from "../base/base.ts";
import { registeredCommands, useCommands } from "../base/commands.ts";
import { useKeys } from "../base/keyboard.ts";
import { datacenter, href, navigate, route } from "../base/router.ts";
import { settings } from "../base/settings.ts";
import { tokenEnd } from "../base/token.ts";
import { useCatalog } from "../catalog/catalog.ts";
import {
  ActiveDialogOrNotices,
  Button,
  closeDialog,
  Failure,
  Loading,
  MissingCode,
  openDialog,
  runAndNotifyOnError,
} from "../parts/parts.ts";
import { requestSignOut } from "../sign-in/sign-out.ts";
import { ShortcutsDialog } from "./all-keys.tsx";
import { ConnectionBanner } from "./contact.tsx";
import { t } from "./messages.ts";
import { pages, sections } from "./pages.ts";
import { openPalette } from "./palette.tsx";
import { BottomNavBar, SideBar } from "./side-bar.tsx";
import { BrowserTabStatus, SignInTabStatus } from "./tab.tsx";
import { UndoOffers } from "./undo-offers.tsx";

export function Shell() {
  const { page } = route.value;
  useSignalEffect(applySettings);
  useSignalEffect(completeAddress);
  useSignInWhenTokenEnds();
  useSignInWhenLockedOut();
  useCommands(settings.token.value === "" ? [] : [{ label: t.signOut, icon: "lock", run: requestSignOut }]);
  useLayoutEffect(closeDialog, [page, cacheScope.value]);
  useKeys({
    "Mod+k": openPalette,
    "?": () => openDialog(<ShortcutsDialog />),
    ...Object.fromEntries(sections.map(([name, key]) => [`g ${key}`, () => navigate(href([name]))])),
    ...Object.fromEntries(commandKeys.map((key) => [key, () => runCommand(key)])),
  });
  if (pages.get(page)?.bare)
    return (
      <>
        <CurrentPage key={page} name={page} />
        <SignInTabStatus />
        <ActiveDialogOrNotices />
      </>
    );
  return (
    <>
      <SideBar />
      <main id="main" tabIndex={-1}>
        <ConnectionBanner />
        <UndoOffers />
        <CurrentPage key={`${cacheScope.value} ${page}`} name={page} />
      </main>
      <BottomNavBar />
      <BrowserTabStatus />
      <ActiveDialogOrNotices />
    </>
  );
}

/** The sign-in page returns to the page before it, which only the same person may continue on. */
function useSignInWhenTokenEnds(): void {
  const reason = tokenEnd.value;
  useLayoutEffect(() => {
    if (reason === "signed-out") navigate(href(["overview"]), { replace: true });
    if (reason !== undefined && route.value.page !== "sign-in") navigate(href(["sign-in"]));
  }, [reason]);
}

/**
 * Redirects to the sign-in page only once, so that a user who may read only keys can still go and
 * read them.
 */
function useSignInWhenLockedOut(): void {
  const { data, error } = useCatalog();
  const lockedOut = isTokenRejected.value && settings.token.value === "" && (data?.nodes.length === 0 || error?.status === 403);
  useLayoutEffect(() => {
    // If the token has ended, the sign-in page was already shown, and the user may have left it.
    const wasLedThere = tokenEnd.peek() !== undefined;
    if (lockedOut && !wasLedThere && route.value.page !== "sign-in") navigate(href(["sign-in"]));
  }, [lockedOut]);
}

const commandKeys = [..."abcdefhilmnpqrstuvwyz"];

function runCommand(key: string): unknown {
  const command = registeredCommands().find((command) => command.key === key);
  return command !== undefined && runAndNotifyOnError(command);
}

function applySettings(): void {
  document.documentElement.lang = settings.language.value === "zh" ? "zh-CN" : "en";
  document.documentElement.dataset["theme"] = settings.theme.value;
}

/** Adds the datacenter to the URL, so that a shared link opens the same one. */
function completeAddress(): void {
  const { datacenter: named, page, rest } = route.value;
  if (named === "" && /^\w/.test(datacenter.value)) navigate(href([page, ...rest]) + location.search, { replace: true });
}

const loaded = signal<ReadonlyMap<string, ComponentType>>(new Map());

const begun = new Set<string>();
/** These need only the catalog. They are fetched ahead, so they open when the agent is lost. */
const fetchedAhead = ["overview", "services", "nodes"];

async function load(name: string): Promise<void> {
  const entry = pages.get(name);
  if (entry === undefined || begun.has(name)) return;
  begun.add(name);
  const Page = await Promise.all([entry.load(), entry.styled && loadStyle(name)]).then(
    ([module]) => module.Page,
    () => MissingCode,
  );
  loaded.value = new Map(loaded.value).set(name, Page);
  if (loaded.value.size > 1) return;
  performance.mark("first page loaded");
  await Promise.all(fetchedAhead.map(load));
}

function loadStyle(name: string): Promise<unknown> {
  return new Promise((onload, onerror) => {
    const href = assetUrl(`${name}/${name}.css`);
    document.head.append(Object.assign(document.createElement("link"), { rel: "stylesheet", href, onload, onerror }));
  });
}

function CurrentPage({ name }: { name: string }) {
  const [error] = useErrorBoundary((error) => reportError(error));
  const Page = loaded.value.get(name);
  useLayoutEffect(() => void load(name), [name]);
  if (!pages.has(name)) return <h1>{t.noPage}</h1>;
  if (error) return <Broken error={error} />;
  return Page === undefined ? <Loading /> : <Page />;
}

function Broken({ error }: { error: unknown }) {
  return (
    <div class="stack">
      <Failure error={error} />
      <p>
        <Button onClick={() => location.reload()}>{t.reload}</Button>
      </p>
    </div>
  );
}
