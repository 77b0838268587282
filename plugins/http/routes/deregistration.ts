/**
 * Deregistering what does not exist succeeds, so that a caller can repeat the request. These checks
 * keep that from hiding a request that leaves the instance in place: one with a name instead of an
 * ID, or at the wrong agent or datacenter. They only read, and a read that fails refuses nothing.
 *
 * IDs such as "web" are common, so in the current state a repetition can look like such a mistake.
 * The stream of changes tells them apart, and is the same at every agent and after a restart.
 */

import { hasErrorCode } from "../../../core/base/errors/errors.ts";
import { sameName } from "../../../core/base/text/names.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import { unknownIdError } from "../../../core/interfaces/api/local.ts";
import type { WriteOptions } from "../../../core/interfaces/api/store.ts";
import { withTimeout } from "../../../core/scheduling/time/with-timeout.ts";
import { serfHealth } from "../../../core/state/catalog/model/check-ids.ts";
import type { DeregisterCommand } from "../../../core/state/catalog/model/commands.ts";
import type { QueryKind, QueryOf, QueryResults } from "../../../core/state/catalog/model/queries.ts";
import type { CheckRecord, NodeInfo, ServiceRecord } from "../../../core/state/catalog/model/records.ts";
import { validateLookupId } from "../../../core/state/catalog/model/uuid.ts";
import type { ApiContext } from "../context.ts";
import { HttpError } from "../reply.ts";

/** An agent without servers must still respond promptly. */
const readTimeout: Millis = 1000;

type Target = Pick<DeregisterCommand, "node" | "serviceId" | "checkId">;

/** Identifies an instance or a check. Only an instance has `service`, the name of its service. */
interface RecordKey {
  readonly node: string;
  readonly id: string;
  readonly service?: string;
}

export class DeregistrationGuard {
  readonly #context: ApiContext;

  constructor(context: ApiContext) {
    this.#context = context;
  }

  /** For an ID that this agent does not have. Rejects with status 404 if it names an instance. */
  async checkUnknownService(serviceId: string, where: WriteOptions): Promise<void> {
    const { local, config } = this.#context.agent;
    const named = [...local.services.values()].find(({ service }) => sameName(service.service, serviceId))?.service;
    const meant = named ? { ...named, node: config.nodeName } : await this.#findInstance(serviceId, where);
    if (meant === undefined || !(await this.#isMistakenFor({ node: config.nodeName, id: serviceId }, meant, where))) return;
    if (named) throw unknownIdError("service", serviceId);

    const advice = `The node ${goQuote(meant.node)} has it. Deregister it at that node's agent, or with "consul services deregister -node"`;
    throw new HttpError(404, `Unknown service ID ${goQuote(serviceId)}. ${advice}`);
  }

  /**
   * Runs `write`, which removes `target` from the catalog. Rejects with status 404 instead if the
   * target is misnamed, and with 409 afterwards if a running agent is going to register it again.
   * The write is made even then, because gossip may not have noticed yet that the agent is dead.
   */
  async deregisterInCatalog(target: Target, where: WriteOptions, write: () => Promise<void>): Promise<void> {
    const info = await this.#readNode(target.node, where);
    const mistake = contains(info, target) ? undefined : await this.#describeMistake(target, info, where);
    if (mistake !== undefined) throw new HttpError(404, `Nothing was deregistered: ${mistake}`);

    await write();
    if (!(await this.#isKeptByAgent(target, info, where))) return;
    throw new HttpError(
      409,
      `Removed from the catalog, but the running agent of ${goQuote(target.node)} restores all that it has registered. Deregister it at that agent`,
    );
  }

  /** As in Consul, only the body names the datacenter. Rejects if `?dc` was meant to. */
  async checkIgnoredDatacenter(target: Target, where: WriteOptions): Promise<void> {
    if (!contains(await this.#readNode(target.node, where), target)) return;
    throw new HttpError(
      400,
      `Nothing was deregistered: ?dc has no effect here. Add "Datacenter": "${where.datacenter}" to the body`,
    );
  }

  /** Rejects with status 400 if `id` is a session's name, or only another datacenter has it. */
  async checkSession(id: string, where: WriteOptions): Promise<void> {
    if (validateLookupId(id) !== undefined) {
      const sessions = await this.#read<"sessions">({ kind: "sessions" }, where);
      if (sessions?.some(({ name }) => name === id))
        throw new HttpError(400, "Nothing was destroyed: this is a session's name. Use its ID");
      return;
    }

    const { cluster, config } = this.#context.agent;
    const meant = where.datacenter ?? config.datacenter;
    const others = cluster.datacenters().filter((name) => name !== meant);
    const isIn = async (datacenter: string): Promise<boolean> =>
      (await this.#read<"session">({ kind: "session", id }, { ...where, datacenter })) !== undefined;
    if (others.length === 0 || (await isIn(meant))) return;

    const found = await Promise.all(others.map(isIn));
    const owner = others[found.indexOf(true)];
    if (owner !== undefined) throw new HttpError(400, `Nothing was destroyed: the session is in the datacenter ${owner}`);
  }

  async #isKeptByAgent(target: Target, info: NodeInfo | undefined, where: WriteOptions): Promise<boolean> {
    const { local, config, cluster } = this.#context.agent;
    const { node, serviceId, checkId } = target;
    // Scripts that retire a machine remove its node before they stop its agent.
    if (!serviceId && !checkId) return false;
    if (where.datacenter === undefined && sameName(node, config.nodeName))
      return serviceId ? local.services.has(serviceId) : local.checks.has(checkId!);

    const isRunning = info?.checks.some((check) => check.checkId === serfHealth && check.status === "passing") === true;
    if (!isRunning || !contains(info, target)) return false;
    const isAlive =
      where.datacenter !== undefined ||
      cluster.members("lan").some(({ name, status }) => status === "alive" && sameName(name, node));
    return isAlive && !(await this.#isUnknownToOwner(target, where));
  }

  /** Only the node's agent can tell a row that is only in the catalog. False if it does not say. */
  async #isUnknownToOwner({ node, serviceId, checkId }: Target, where: WriteOptions): Promise<boolean> {
    const { repairs, clock } = this.#context;
    if (repairs === undefined) return false;
    const asked = repairs.carryOut(
      serviceId ? { kind: "service", node, id: serviceId } : { kind: "check/runs", node, id: checkId! },
      withoutAudit(where),
    );
    return withTimeout(clock, readTimeout, asked).then(
      () => false,
      (error: unknown) => hasErrorCode(error, "not-found"),
    );
  }

  async #describeMistake(target: Target, info: NodeInfo | undefined, where: WriteOptions): Promise<string | undefined> {
    const { node, serviceId, checkId } = target;
    const byId =
      info === undefined && nodeIdPattern.test(node)
        ? await this.#read<"nodeServices">({ kind: "nodeServices", node }, where)
        : undefined;
    if (byId !== undefined && sameName(byId.node.id, node))
      return `"Node" takes the node's name, ${goQuote(byId.node.node)}, and not its ID`;

    if (serviceId) {
      const instance = info?.services.find(({ service }) => sameName(service, serviceId));
      if (!instance || !(await this.#isMistakenFor({ node, id: serviceId }, { ...instance, node }, where))) return undefined;
      return `"ServiceID" takes an ID, such as ${goQuote(instance.id)}, and not the service's name`;
    }

    const check = info?.checks.find(({ name }) => name === checkId);
    if (!checkId || !check || !(await this.#isMistakenFor({ node, id: checkId }, keyOf(check), where))) return undefined;
    return `"CheckID" takes an ID, such as ${goQuote(check.checkId)}, and not the check's name`;
  }

  /**
   * Whether the stream reaches back to the registration of `meant`, and has no trace of `missing`.
   * Otherwise, the request may repeat one that has succeeded.
   */
  async #isMistakenFor(missing: RecordKey, meant: RecordKey, where: WriteOptions): Promise<boolean> {
    const kinds = [meant.service === undefined ? "check" : "service"] as const;
    const service = sameName(meant.node, missing.node) ? undefined : meant.service;
    const changes = (await this.#read<"changes">({ kind: "changes", kinds, node: missing.node, service }, where)) ?? [];

    let isRegistrationKnown = false;
    for (const change of changes) {
      if (change.kind !== "service" && change.kind !== "check") continue;
      const { node, id } = keyOf((change.after ?? change.before)!);
      const isAbout = (other: RecordKey): boolean => sameName(node, other.node) && sameName(id, other.id);
      if (isAbout(missing)) return false;
      if (change.before === undefined && isAbout(meant)) isRegistrationKnown = true;
    }
    return isRegistrationKnown;
  }

  async #findInstance(id: string, where: WriteOptions): Promise<RecordKey | undefined> {
    const filter = `ServiceID == ${JSON.stringify(id)}`;
    const [first] = (await this.#read<"services">({ kind: "services", filter }, where)) ?? [];
    if (first === undefined) return undefined;

    const { service } = first;
    const [instance] = (await this.#read<"serviceInstances">({ kind: "serviceInstances", service, filter }, where)) ?? [];
    return instance && { node: instance.node.node, id, service };
  }

  #readNode(node: string, where: WriteOptions): Promise<NodeInfo | undefined> {
    return this.#read<"nodeInfo">({ kind: "nodeInfo", node }, where);
  }

  async #read<Kind extends QueryKind>(query: QueryOf<Kind>, where: WriteOptions): Promise<QueryResults[Kind] | undefined> {
    const { agent, clock } = this.#context;
    const read = agent.store.read<Kind>(query, { ...withoutAudit(where), consistency: "default" });
    return (await withTimeout(clock, readTimeout, read).catch(() => undefined))?.result;
  }
}

const nodeIdPattern = /^[0-9a-f-]{36}$/i;

function withoutAudit({ token, datacenter, cancel }: WriteOptions) {
  return { ...(token !== undefined && { token }), ...(datacenter && { datacenter }), ...(cancel && { cancel }) };
}

function keyOf(record: ServiceRecord | CheckRecord): RecordKey {
  return "checkId" in record ? { node: record.node, id: record.checkId } : record;
}

function contains(info: NodeInfo | undefined, { serviceId, checkId }: Target): boolean {
  if (info === undefined) return false;
  if (serviceId) return info.services.some(({ id }) => sameName(id, serviceId));
  return !checkId || info.checks.some((check) => sameName(check.checkId, checkId));
}
