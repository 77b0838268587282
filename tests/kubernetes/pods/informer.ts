/** A copy of the API server's objects, which watches keep current, also across its restarts. */
import { EventEmitter } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import type { ControlPlane } from "../control-plane.ts";
import type { ApiObject, Resources } from "./objects.ts";

const retryMillis = 500;
type Resource = keyof Resources;
const groupPaths: Partial<Record<Resource, string>> = {
  endpointslices: "/apis/discovery.k8s.io",
  networkpolicies: "/apis/networking.k8s.io",
};

export class Informer {
  /** Emits "change" after each change of any object. */
  readonly events = new EventEmitter().setMaxListeners(0);
  readonly #plane: ControlPlane;
  readonly #objects = new Map<Resource, Map<string, ApiObject>>();
  #isStopped = false;

  constructor(plane: ControlPlane) {
    this.#plane = plane;
  }

  list<Name extends Resource>(resource: Name): Resources[Name][] {
    return [...(this.#objects.get(resource)?.values() ?? [])] as Resources[Name][];
  }

  get<Name extends Resource>(resource: Name, { name, namespace }: Record<"name" | "namespace", string | undefined>) {
    return this.list(resource).find(({ metadata }) => metadata.name === name && metadata.namespace === namespace);
  }

  /** Runs until {@link stop}. */
  async watch(resource: Resource, onChange: () => void): Promise<void> {
    const path = `${groupPaths[resource] ?? "/api"}/v1/${resource}`;
    for await (const objects of this.#versions(path)) {
      if (this.#isStopped) return;
      this.#objects.set(resource, objects);
      onChange();
      this.events.emit("change");
    }
  }

  /** Waits while the API server is away. Resolves with undefined after a 404 or a conflict. */
  async write<Result>(method: string, path: string, body?: unknown): Promise<Result | undefined> {
    while (!this.#isStopped) {
      try {
        return await this.#plane.request<Result>(method, path, body);
      } catch (error) {
        const { status = 503, message } = error as Error & { status?: number };
        if (status === 404 || status === 409 || message.includes("metadata.uid")) break;
        if (status < 429) throw error;
        await sleep(retryMillis);
      }
    }
    return undefined;
  }

  stop(): void {
    this.#isStopped = true;
  }

  async *#versions(path: string): AsyncGenerator<Map<string, ApiObject>> {
    while (!this.#isStopped) {
      try {
        const list = await this.#plane.request<{ items: ApiObject[]; metadata: { resourceVersion: string } }>("GET", path);
        const objects = new Map(list.items.map((item) => [item.metadata.uid, item]));
        yield objects;
        const input = await this.#plane.open("GET", `${path}?watch&resourceVersion=${list.metadata.resourceVersion}`);
        for await (const line of createInterface({ input }).on("error", () => {})) {
          const { type, object } = JSON.parse(line);
          if (type === "ERROR") break;
          if (type === "DELETED") objects.delete(object.metadata.uid);
          else objects.set(object.metadata.uid, object);
          yield objects;
        }
      } catch {
        await sleep(retryMillis);
      }
    }
  }
}
