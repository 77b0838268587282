/** Checks that a snapshot, a server's log and its configuration belong to one cluster. */
import type { ArchiveMeta } from "../../../core/archive/format.ts";
import { text } from "../../../core/types/bytes.ts";
import { printError } from "../command.ts";
import type { DataDirectory } from "./directory.ts";
import type { LogIdentity } from "./logs.ts";
import type { SnapshotInventory } from "./report.ts";

/** Returns what does not fit, and the address and datacenter of the server if they are known. */
export async function checkIdentity(
  directory: DataDirectory,
  { meta, inventory }: { readonly meta: ArchiveMeta; readonly inventory: SnapshotInventory },
  log: LogIdentity | undefined,
): Promise<{
  readonly reasons: readonly string[];
  readonly address: string | undefined;
  readonly datacenter: string | undefined;
}> {
  const { context, path, settings } = directory;
  const { config } = settings;
  const reasons: string[] = [];
  const notChecked = (what: string): void => printError(context, `Not checked: ${what}`);
  const id = await readNodeId(directory);
  const self = meta.servers.find((server) => server.id === id);
  const logged = log?.servers ?? [];
  const loggedSelf = logged.find((server) => server.id === id);
  if (logged.length === 0) notChecked("whether the log has the servers of the snapshot, because it names none");
  else if (!logged.some((server) => meta.servers.some((other) => other.id === server.id)))
    reasons.push(
      `The snapshot is of another cluster: it has none of the servers in the log of ${path}, which are at ${logged.map(({ address }) => address).join(", ")}. Use a snapshot of this cluster`,
    );
  // The leader removes a server that is down, and that server's log never learns of it.
  else if (self === undefined && loggedSelf !== undefined)
    printError(context, "Note: the cluster has removed this server. It has no vote until a leader adds it again");
  if (id === undefined && logged.length === 0)
    reasons.push(`Cannot tell which cluster ${path} belongs to: it has no file node-id. Give its configuration with -config-dir`);
  else if (id === undefined)
    notChecked("this server's node ID, because there is no file node-id. Give node_id with -config-dir or -hcl");
  else if (self === undefined && loggedSelf === undefined)
    reasons.push(
      `The node ${id} of ${path} is not among the servers in the snapshot. Use a new snapshot of its cluster. If this server has left that cluster, leave it stopped, or use -force to let it join again`,
    );

  const datacenter = meta.servers.map((server) => inventory.nodes.get(server.id)?.datacenter).find(Boolean);
  if (datacenter === undefined) notChecked("the datacenter, because the snapshot names none");
  else if (log?.datacenter !== undefined && log.datacenter !== datacenter)
    reasons.push(
      `The snapshot is of the datacenter ${datacenter}, and the log in ${path} is of ${log.datacenter}. Use a snapshot of this cluster`,
    );
  else if (config === undefined)
    notChecked(`whether the server starts in the datacenter ${datacenter}. Pass -config-dir to check this`);
  else if (config.datacenter !== datacenter)
    reasons.push(
      `The snapshot is of the datacenter ${datacenter}, and the configuration is of ${config.datacenter}. If the agent gets it as a flag, give datacenter with -hcl`,
    );

  if (settings.address === undefined)
    notChecked("whether the server keeps its address. Give bind_addr or advertise_addr with -config-dir or -hcl");
  else if (self === undefined) notChecked("whether the server keeps its address, because it was not found in the snapshot");
  else if (self.address !== settings.address)
    reasons.push(
      `The snapshot has this server at ${self.address}, and the configuration at ${settings.address}. Keep the address until the cluster has moved. If the agent gets it as a flag, give it with -hcl`,
    );
  if (self?.voter === true && config?.readReplica === true)
    reasons.push(
      "This server is a voter in the snapshot, and its configuration makes it a read replica. Remove read_replica until the cluster has moved",
    );
  return { reasons, datacenter, address: (self ?? loggedSelf)?.address ?? settings.address };
}

async function readNodeId({ host, path, settings }: DataDirectory): Promise<string | undefined> {
  if (settings.config?.nodeId) return settings.config.nodeId.toLowerCase();
  if ((await host.stat(`${path}/node-id`)) === undefined) return undefined;
  return text(await host.readFile(`${path}/node-id`, { checksLinks: true }))
    .trim()
    .toLowerCase();
}
