/** Completes definitions, and refuses those that this agent cannot or may not have. */

import { badRequest, rejected } from "../../base/errors/errors.ts";
import { sameName } from "../../base/text/names.ts";
import { redactUrls } from "../../base/text/redact-url.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { CheckDefinition, ServiceDefinition } from "../../config/definitions/definitions.ts";
import { sidecarOf } from "../../config/definitions/sidecar.ts";
import { validateTaggedAddresses } from "../../config/definitions/validate.ts";
import { missingServiceOfCheckError } from "../../interfaces/api/local.ts";
import type { Hooks } from "../../interfaces/plugin/hooks.ts";
import type { Logger } from "../../ports/telemetry.ts";
import { isUsableAddress } from "../../protocols/dns/host-address.ts";
import { describeCheckOwner, maintenanceTargetOf } from "../../state/catalog/model/check-ids.ts";
import type { ServiceFields } from "../../state/catalog/model/records.ts";
import type { PluginCheckTypes } from "../checks/plugin-types.ts";
import { damagedCheckId } from "./damaged-checks.ts";
import { checksOf, requireScriptAllowed, type SidecarPortUsage, serviceFields, sidecarPort } from "./definition.ts";
import { displacedCheckPrefix } from "./displaced-checks.ts";
import type { LocalState } from "./local.ts";

const serverIdMessage = 'The service ID "consul" stands for the server itself. Choose another ID or name.';
const reservedCheckIdPrefixes = [damagedCheckId(""), displacedCheckPrefix];
const invalidDnsName = /[^a-zA-Z0-9-]/;

/** A service as its definition describes it. */
export interface AcceptedService {
  readonly definition: ServiceDefinition;
  readonly fields: ServiceFields;
  readonly checks: readonly CheckDefinition[];
  readonly isFromFile: boolean;
}

export interface AcceptanceOptions {
  readonly state: LocalState;
  readonly config: () => AgentConfig;
  readonly hooks: Hooks;
  readonly pluginTypes: PluginCheckTypes;
  readonly logger: Logger;
}

/** Changes nothing, so that a refused definition leaves no trace. */
export class Acceptance {
  readonly #options: AcceptanceOptions;

  constructor(options: AcceptanceOptions) {
    this.#options = options;
  }

  /** Says what a definition stands for. Throws if this agent cannot or may not have it. */
  acceptService(given: ServiceDefinition, from: "remote" | "file"): AcceptedService {
    const filtered = this.#options.hooks.filter("registerService", given);
    const id = from === "file" ? idOf(filtered) : this.#options.state.serviceId(idOf(filtered));
    // The agent and the leader would overwrite each other's entry. A file may still define it,
    // because a refusal would keep the server from starting.
    if (from === "remote" && this.#options.config().server && sameName(id, "consul")) throw badRequest(serverIdMessage);
    const definition = id === idOf(filtered) ? filtered : { ...filtered, id };
    const addressError = validateTaggedAddresses(definition);
    if (addressError !== undefined) throw rejected(addressError);
    const fields = serviceFields(definition);
    const checks = checksOf(definition, fields);
    for (const check of checks) this.#requireCheckAllowed(check, from);
    if (invalidDnsName.test(fields.service)) {
      this.#options.logger.log(
        "warn",
        "Service name will not be discoverable via DNS due to invalid characters. Valid characters include all alpha-numerics and dashes.",
        { service: fields.service },
      );
    }
    if (!isUsableAddress(fields.address)) {
      const message = "Service will not be discoverable via DNS, because its address is neither an IP address nor a host name";
      this.#options.logger.log("warn", message, { service: fields.id, address: redactUrls(fields.address) });
    }
    return { definition, fields, checks, isFromFile: from === "file" };
  }

  acceptSidecar(
    { definition, fields, isFromFile }: AcceptedService,
    others: Omit<SidecarPortUsage, "servicePort">,
  ): AcceptedService | undefined {
    const holders = { ...others, servicePort: fields.port };
    const sidecar = sidecarOf(definition, (id) => sidecarPort(id, holders, this.#options.config().ports));
    return sidecar && this.acceptService(sidecar, isFromFile ? "file" : "remote");
  }

  /** Completes a check that stands alone. Throws if this agent cannot or may not have it. */
  acceptCheck(given: CheckDefinition, from: "remote" | "file", services: SidecarPortUsage["services"]): CheckDefinition {
    const definition = { ...given, id: idOf(given) };
    this.#requireCheckAllowed(definition, from);
    if (definition.serviceId !== "" && !services.has(definition.serviceId)) {
      throw missingServiceOfCheckError(definition.serviceId);
    }
    return definition;
  }

  #requireCheckAllowed(check: CheckDefinition, from: "remote" | "file"): void {
    const reservedPrefix = reservedCheckIdPrefixes.find((prefix) => check.id.toLowerCase().startsWith(prefix));
    if (reservedPrefix !== undefined) throw badRequest(`Check IDs that begin with "${reservedPrefix}" are reserved`);

    // The owner's gossip status or maintenance mode would have no effect.
    const owner = maintenanceTargetOf(check.id);
    if (owner !== undefined && !sameName(owner, check.serviceId))
      throw badRequest(`The check ID "${check.id}" is reserved for ${describeCheckOwner(owner)}. Choose another ID`);

    // This comes first, so that nobody enables scripts for a check that still could not run.
    if (from === "remote") this.#options.pluginTypes.requireBuiltIn(check);
    requireScriptAllowed(check, from, this.#options.config());
  }
}

export function idOf(definition: { readonly id: string; readonly name: string }): string {
  return definition.id === "" ? definition.name : definition.id;
}
