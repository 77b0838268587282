/** The keys, nodes and services of one round. The seed decides all names, and all amounts. */
import { type Random, seeded } from "../production/catalog.ts";
import { range } from "./lists.ts";

/** Each round varies these by up to a tenth. */
const amountsBySize = {
  small: {
    keys: 60,
    importedKeys: 20,
    nodes: 10,
    services: 8,
    localServices: 10,
    tokens: 20,
    policies: 5,
    rules: 30,
    sessions: 20,
    queries: 10,
    watchers: 20,
  },
  large: {
    keys: 20_000,
    importedKeys: 1000,
    nodes: 500,
    services: 400,
    localServices: 500,
    tokens: 2000,
    policies: 200,
    rules: 2000,
    sessions: 2000,
    queries: 500,
    watchers: 500,
  },
};

export type Size = keyof typeof amountsBySize;
export const sizes: readonly Size[] = ["small", "large"];
type Amounts = Readonly<(typeof amountsBySize)[Size]>;

const instancesPerNode = 10;
const criticalEvery = 20;
const valueBytes = 100;
const largeValueBytes = 400_000;

export interface Key {
  readonly Key: string;
  /** In base64. */
  readonly Value: string;
}

export interface CatalogNode {
  readonly Node: string;
  readonly Address: string;
  readonly NodeMeta: Readonly<Record<string, string>>;
}

export interface Instance extends CatalogNode {
  readonly Service: {
    readonly ID: string;
    readonly Service: string;
    readonly Port: number;
    readonly Tags: readonly string[];
    readonly Meta: Readonly<Record<string, string>>;
  };
  readonly Check: Readonly<Record<"CheckID" | "Name" | "ServiceID" | "Status" | "Output", string>>;
}

export interface Service {
  readonly name: string;
  readonly instances: readonly Instance[];
  readonly passing: readonly Instance[];
  /** A passing instance, which the writes change. */
  readonly first: Instance;
}

export interface Data {
  readonly amounts: Amounts;
  readonly random: Random;
  /** The prefix of all `keys`, which are spread evenly over the `folders` below it. */
  readonly tree: string;
  readonly folders: readonly string[];
  readonly keys: readonly Key[];
  readonly largeValue: string;
  readonly nodes: readonly CatalogNode[];
  readonly instances: readonly Instance[];
  /** The names of all services but `wide`. Each has about ten instances. */
  readonly services: readonly string[];
  /** Has two instances on each node. */
  readonly wide: Service;
  /** One of `services`, with no critical instance. */
  readonly narrow: Service;
  /** Every second instance has it. */
  readonly tag: string;
  /** The names of the client agent's own services. */
  readonly localServices: readonly string[];
  /** Begins the names of whatever a row creates. */
  readonly scratch: string;
}

export function drawData(size: Size, seed: number): Data {
  const random = seeded(seed);
  const tree = drawWord(random);
  const tag = drawWord(random);
  const scratch = drawWord(random);
  const wideName = drawWord(random);
  const varied = Object.entries(amountsBySize[size]).map(([name, amount]) => [name, vary(random, amount)]);
  const amounts = Object.fromEntries(varied) as Amounts;

  const folders = drawNames(random, Math.ceil(Math.sqrt(amounts.keys)));
  const keys = drawNames(random, amounts.keys).map((name, at) => ({
    Key: `${tree}/${folders[at % folders.length]}/${name}`,
    Value: btoa(drawLetters(random, vary(random, valueBytes))),
  }));
  const largeValue = drawLetters(random, vary(random, largeValueBytes));

  const nodes = drawNames(random, amounts.nodes).map((Node, at) => ({
    Node,
    Address: addressOf(at),
    NodeMeta: { rack: `r${at % 5}` },
  }));
  const services = drawNames(random, amounts.services);
  const instances = range(instancesPerNode * nodes.length).map((at): Instance => {
    const isWide = at < 2 * nodes.length;
    const node = nodes[isWide ? at % nodes.length : Math.floor(random() * nodes.length)]!;
    const Service = isWide ? wideName : services[at % services.length]!;
    const ID = `${Service}-${at}`;
    const Tags = at % 2 === 0 ? ["all", tag] : ["all"];
    const Status = (at + 1) % criticalEvery === 0 ? "critical" : "passing";
    return {
      ...node,
      Service: { ID, Service, Port: 10_000 + at, Tags, Meta: { zone: `z${at % 3}`, build: drawWord(random) } },
      Check: { CheckID: `check-${ID}`, Name: "alive", ServiceID: ID, Status, Output: drawLetters(random, 40) },
    };
  });

  const byService = Map.groupBy(instances, ({ Service }) => Service.Service);
  const serviceOf = (name: string): Service => {
    const own = byService.get(name)!;
    return { name, instances: own, passing: own.filter(isPassing), first: own[0]! };
  };
  const wide = serviceOf(wideName);
  const narrow = serviceOf(services.find((name) => byService.get(name)!.every(isPassing))!);
  const localServices = drawNames(random, amounts.localServices);

  return {
    amounts,
    random,
    tree,
    folders,
    keys,
    largeValue,
    nodes,
    instances,
    services,
    wide,
    narrow,
    tag,
    localServices,
    scratch,
  };
}

export function isPassing({ Check }: Instance): boolean {
  return Check.Status === "passing";
}

/** Nothing connects to these addresses. */
function addressOf(node: number): string {
  const hostsPerSubnet = 250;
  return `127.57.${245 + Math.floor(node / hostsPerSubnet)}.${1 + (node % hostsPerSubnet)}`;
}

function vary(random: Random, amount: number): number {
  return Math.round(amount * (0.9 + 0.2 * random()));
}

function drawLetters(random: Random, length: number): string {
  const alphabet = "abcdefghijklmnopqrstuvwxyz";
  return Array.from({ length }, () => alphabet[Math.floor(random() * alphabet.length)]).join("");
}

function drawWord(random: Random): string {
  return drawLetters(random, 6 + Math.floor(random() * 6));
}

function drawNames(random: Random, count: number): string[] {
  return range(count).map((at) => `${drawWord(random)}-${at}`);
}
