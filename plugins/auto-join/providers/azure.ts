import { azureToken } from "../cloud/azure-credentials.ts";
import { fetchPage, misconfigured, type Page, pickFromPages, urlOf } from "../cloud/cloud.ts";
import { listAt, textAt } from "../cloud/fields.ts";
import { bearer } from "../cloud/oauth.ts";
import { variable } from "../cloud/environment.ts";
import type { DiscoveryOptions, DiscoveryProvider } from "../extension.ts";
import { linkedPage } from "../request.ts";

/** The version in which Azure documents the interfaces of scale sets. */
const apiVersion = "2018-10-01";

export const provider: DiscoveryProvider = {
  name: "azure",
  help: `Finds Azure's network interfaces by a tag, or those of a scale set in uniform mode.
Without a secret, it uses a workload identity or the machine's managed identity.
Needs Microsoft.Network/networkInterfaces/read or Microsoft.Compute/virtualMachineScaleSets/*/read.`,
  keys: {
    tag_name: { help: "The name of a tag on the network interfaces." },
    tag_value: { help: "The value of that tag." },
    resource_group: { help: "The resource group of a scale set." },
    vm_scale_set: { help: "The name of that scale set." },
    subscription_id: { help: "Default: $ARM_SUBSCRIPTION_ID." },
    tenant_id: { help: "Default: $ARM_TENANT_ID." },
    client_id: { help: "Default: $ARM_CLIENT_ID." },
    secret_access_key: { help: "The client's secret. Default: $ARM_CLIENT_SECRET.", secret: true },
    endpoint: { help: "The URL of the Resource Manager.", default: "https://management.azure.com" },
    msft_telemetry_opt_in: { help: "Accepted for go-discover's sake. No telemetry is sent." },
  },
  async discover(options, signal, { runtime }) {
    const caller = { runtime, signal };
    const endpoint = options.endpoint as string;
    const subscription =
      options.subscription_id ??
      variable(caller, "ARM_SUBSCRIPTION_ID", "AZURE_SUBSCRIPTION_ID") ??
      misconfigured("set subscription_id or ARM_SUBSCRIPTION_ID");
    const first = {
      url: urlOf(endpoint, ["subscriptions", subscription, ...scopeOf(options), "networkInterfaces"], {
        "api-version": apiVersion,
      }),
      headers: bearer(await azureToken(caller, options, endpoint)),
    };
    const read = (link: string | undefined): Promise<Page> =>
      fetchPage(caller, link === undefined ? first : linkedPage(first, link), "value", (answer) => textAt(answer, "nextLink"));
    return pickFromPages(caller, read, (card) => {
      if (options.tag_name !== undefined && textAt(card, "tags", options.tag_name) !== options.tag_value) return [];
      return listAt(card, "properties", "ipConfigurations").map((one) => textAt(one, "properties", "privateIPAddress"));
    });
  },
};

function scopeOf({
  tag_name: tag,
  tag_value: value,
  resource_group: group,
  vm_scale_set: set,
}: DiscoveryOptions): readonly string[] {
  if (tag && value && !group && !set) return ["providers", "Microsoft.Network"];
  if (group && set && !tag && !value)
    return ["resourceGroups", group, "providers", "Microsoft.Compute", "virtualMachineScaleSets", set];
  return misconfigured("set either tag_name and tag_value, or resource_group and vm_scale_set");
}
