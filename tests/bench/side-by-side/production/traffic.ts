/** The requests of applications. All go to the deployment's targets, and failures are counted. */
import type { RunningAgent } from "../../../support/program.ts";
import type { Figure } from "../figures.ts";
import {
  type Catalog,
  checksOf,
  type Instance,
  inventInstance,
  pick,
  type Random,
  type Service,
  serviceOf,
  zipf,
} from "./catalog.ts";
import type { Deployment } from "./deployment.ts";
import { Resolver } from "./dns.ts";
import { call, type Reply } from "./http.ts";
import { figure, sum } from "./meters.ts";

/** A prime, so that successive changes are spread over the whole catalog. */
const stride = 7919;

export class Traffic {
  /** Milliseconds that each successful request took. */
  readonly times = { write: [] as number[], DNS: [] as number[], read: [] as number[] };
  /** Called before each visible change, with a text that the service's health will then contain. */
  onChange: (service: Service, mark: string) => void = () => {};
  readonly #deployment: Deployment;
  readonly #random: Random;
  readonly #instances: Instance[];
  readonly #popular: () => Service;
  readonly #resolver = new Resolver();
  readonly #failures = new Map<string, number>();
  #pending = 0;
  #changes = 0;

  constructor(deployment: Deployment, catalog: Catalog, random: Random) {
    this.#deployment = deployment;
    this.#random = random;
    this.#instances = [...catalog.instances];
    this.#popular = zipf(random, catalog.popular);
  }

  async lookUp(target: RunningAgent = this.#anyTarget()): Promise<void> {
    const began = performance.now();
    const name = `${this.#popular().name}.service.consul`;
    if (await this.#resolver.query(target, name, this.#random() < 0.8 ? "A" : "SRV"))
      this.times.DNS.push(performance.now() - began);
    else this.#pending++;
  }

  async read(target: RunningAgent = this.#anyTarget()): Promise<void> {
    const began = performance.now();
    const path = `/v1/health/service/${this.#popular().name}?passing`;
    const response = await call(target, "GET", path, { token: pick(this.#random, this.#deployment.tokens) });
    if (this.succeeded("read", response)) this.times.read.push(performance.now() - began);
  }

  /** Four changes in five are a check that flaps. The fifth replaces an instance. */
  async change(): Promise<void> {
    const at = (this.#changes * stride) % this.#instances.length;
    const old = this.#instances[at] as Instance;
    const mark = `mark-${++this.#changes};`;
    if (!this.#deployment.hiddenNodes.has(old.node.Node)) this.onChange(old.service, mark);
    if (this.#changes % 5 !== 0) {
      const check = { ...checksOf(old)[0], Status: this.#changes % 2 === 1 ? "warning" : "passing", Output: mark };
      return this.#write("register", old, { SkipNodeUpdate: true, Check: check });
    }
    const fresh = inventInstance(this.#random, old.service, old.node);
    this.#instances[at] = fresh;
    const checks = checksOf(fresh).map((check) => ({ ...check, Output: mark }));
    await this.#write("register", fresh, { SkipNodeUpdate: true, Service: serviceOf(fresh), Checks: checks });
    await this.#write("deregister", old, { ServiceID: old.id });
  }

  /** Counts the answer if it is a failure. */
  succeeded(what: string, { status, body }: Reply): boolean {
    if (status === 200) return true;
    const reason = `${what}: ${status} ${body.subarray(0, 80)}`;
    this.#failures.set(reason, (this.#failures.get(reason) ?? 0) + 1);
    return false;
  }

  /** Yields the numbers of failures. Then throws their reasons, if HTTP requests failed. */
  *failures(): Generator<Figure> {
    yield figure("unanswered DNS queries", "count", this.#pending);
    yield figure("failed HTTP requests", "count", sum([...this.#failures.values()]));
    if (this.#failures.size > 0) throw new Error([...this.#failures].map(([reason, count]) => `${count} × ${reason}`).join("\n"));
  }

  async #write(verb: "register" | "deregister", { node }: Instance, fields: object): Promise<void> {
    const began = performance.now();
    const body = { Node: node.Node, Address: node.Address, ...fields };
    const response = await call(this.#anyTarget(), "PUT", `/v1/catalog/${verb}`, { token: this.#deployment.deployer, body });
    if (this.succeeded("write", response)) this.times.write.push(performance.now() - began);
  }

  #anyTarget(): RunningAgent {
    return pick(this.#random, this.#deployment.targets);
  }
}
