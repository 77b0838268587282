/** The entries of the palette. "@" asks for nodes only, "/" for keys, ">" for actions. */
import { features } from "../base/agent.ts";
import { type Command, isAllowed } from "../base/commands.ts";
import { href } from "../base/router.ts";
import { settings } from "../base/settings.ts";
import { timeText } from "../base/time.ts";
import { visible } from "../base/words.ts";
import { hrefOf, useCatalog } from "../catalog/catalog.ts";
import { causeOf, isTroubled, type Node, type Service } from "../catalog/model.ts";
import { useSince } from "../catalog/past.ts";
import { dnsName, maintenance, removal, rerun } from "../catalog/repairs.tsx";
import { t as common } from "../catalog/words.ts";
import { keyHref } from "../kv/address.ts";
import { foldersOf } from "../kv/store/pairs.ts";
import { useFoundNames } from "../kv/worker/names.ts";
import { copyText, type Health, healthWords } from "../parts/parts.ts";
import { recentPlaces } from "./tab.tsx";
import { pageNames, paletteWords as t, switchLanguage } from "./words.ts";

interface Place {
  readonly label: string;
  readonly href: string;
  readonly icon: string;
  readonly health?: Health;
  readonly note?: string;
  readonly mono?: true;
}

export type Entry = Command | Place;

/** Entries of one sort, among others and alone. */
const fewMax = 5;
const manyMax = 30;
const keysMax = 3;

export function useEntries(text: string, offered: readonly Command[]): { word: string; actions: Command[]; places: Place[] } {
  const only = /^[@/>]/.exec(text)?.[0] ?? "";
  const terms: string[] = text.slice(only.length).toLowerCase().match(/\S+/g) ?? [];
  const word = terms.at(-1) ?? "";
  const limit = only ? manyMax : fewMax;
  const matches = (label: string) => terms.every((term) => label.toLowerCase().includes(term));
  const { services = [], nodes = [] } = useCatalog().data ?? {};
  const wantsKeys = only === "/" || (only === "" && word !== "");
  const keys = useFoundNames(wantsKeys ? terms.join(" ") : undefined, manyMax);
  const placeOf = usePlaces();
  const best = <One extends Service | Node>(all: readonly One[], fits: (name: string) => boolean) => {
    const rank = ({ name }: One) => (terms.includes(name.toLowerCase()) ? 2 : Number(name.toLowerCase().startsWith(word)));
    return all
      .filter(({ name }) => fits(name))
      .sort((a, b) => rank(b) - rank(a))
      .slice(0, limit);
  };
  if (only === "@") return { word, actions: [], places: best(nodes, matches).map(placeOf) };
  if (only === "/") return { word, actions: [], places: keyPlaces(keys, matches, limit) };
  if (text.trim() === "") {
    const failing = [...services, ...nodes]
      .filter(({ health }) => causeOf(health) === "crit")
      .slice(0, limit)
      .map(placeOf);
    const places = unique<Place>([...failing, ...recentPlaces()], (place) => place.href);
    return { word, actions: [], places: places.length > 0 ? places : pagePlaces() };
  }
  const [named] = best([...services, ...nodes], (name) => terms.some((term) => name.toLowerCase().includes(term)));
  // A removal is listed only for somebody who has typed more than a name.
  const wanted = (action: Command) =>
    isAllowed(action) && matches(action.label) && (!action.risk || !named || !matches(named.name));
  const actions = unique(
    [...(named ? actionsOn(named) : []), ...offered, ...preferences()].filter(wanted),
    (action) => action.label,
  ).slice(0, limit);
  if (only === ">") return { word, actions, places: [] };
  const places = [
    ...pagePlaces().filter(({ label }) => matches(label)),
    ...[...best(services, matches), ...best(nodes, matches)].map(placeOf),
    ...(named && matches(named.name) ? failingOf(named).slice(0, limit) : []).map(({ node, name }) => ({
      ...placeOf(node),
      note: t.runs(visible(name)),
    })),
    ...keyPlaces(keys, matches, keysMax),
  ];
  if (named && matches(named.name) && features.value.changes)
    places.push({ label: t.eventsAbout(visible(named.name)), icon: "events", href: href(["events"], { about: named.name }) });
  return { word, actions, places: unique(places, (place) => place.href) };
}

function unique<Item>(items: readonly Item[], keyOf: (item: Item) => string): Item[] {
  return items.filter((item, at) => items.findIndex((other) => keyOf(other) === keyOf(item)) === at);
}

function usePlaces(): (subject: Service | Node) => Place {
  const sinceOf = useSince();
  return (subject) => {
    const { kind, name, health } = subject;
    const since = sinceOf(subject);
    const note =
      health === "ok"
        ? common[kind].toLowerCase()
        : t.note(common[kind], healthWords[health], since ? common.since(timeText(since)) : "");
    return { label: visible(name), href: hrefOf(subject), icon: `${kind}s`, health, note };
  };
}

const pagePlaces = (): Place[] => Object.entries(pageNames).map(([page, label]) => ({ label, icon: page, href: href([page]) }));

/** Each matching key is preceded by its outermost folder that matches, too. */
function keyPlaces(keys: readonly string[], matches: (key: string) => boolean, limit: number): Place[] {
  const found = new Set<string>();
  for (const key of keys) {
    if (found.size >= limit) break;
    if (!matches(key)) continue;
    found.add(foldersOf(key).find(matches) ?? key).add(key);
  }
  return [...found].map((key) => {
    const icon = key.endsWith("/") ? "folder" : "file";
    return { label: visible(key), href: keyHref(key), icon, note: t[icon], mono: true };
  });
}

const failingOf = (subject: Service | Node) => (subject.kind === "service" ? subject.instances.filter(isTroubled) : []);

function actionsOn(subject: Service | Node): Command[] {
  const failing = failingOf(subject);
  const copy = { label: common.copy(visible(dnsName(subject))), icon: "copy", run: () => copyText(dnsName(subject)) };
  const actions = [rerun(subject), maintenance(failing.length === 1 ? failing : [subject]), copy, removal([subject])];
  return actions.filter((action) => action !== undefined);
}

function preferences(): Command[] {
  const looks = (["light", "dark", "system"] as const).map((theme) => ({
    label: t.looks[theme],
    icon: "settings",
    run: () => {
      settings.theme.value = theme;
    },
  }));
  return [...looks, { label: t.otherLanguage, icon: "globe", run: switchLanguage }];
}
