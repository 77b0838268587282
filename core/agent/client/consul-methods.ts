/** Which RPC methods Consul's servers have. They log an error for each call of another one. */

/** The methods of any other service belong to a plugin. */
const services: ReadonlySet<string> = new Set(
  `ACL AutoConfig AutoEncrypt Catalog ConfigEntry ConnectCA Coordinate DiscoveryChain FederationState Health
   Intention Internal KVS Operator PreparedQuery Session Status Txn`.split(/\s+/),
);

/** Our additions to those services. */
const proconsulMethods: ReadonlySet<string> = new Set(
  `ACL.Denials ACL.Explain ACL.Suggest Health.ChecksSince Health.Outages Health.ServiceIndex Health.Subscribe Internal.Changes
   KVS.History KVS.HistoryRules KVS.HistorySet KVS.TreeHistory Operator.TransferLeader`.split(/\s+/),
);

export function isConsulMethod(method: string): boolean {
  return services.has(method.slice(0, method.indexOf("."))) && !proconsulMethods.has(method);
}
