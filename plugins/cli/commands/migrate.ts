/**
 * `consul migrate`: moving a cluster from Consul to Proconsul, and back (docs/guides/moving.md).
 */
import { archiveBytesMax, raftMeta, readArchive } from "../../../core/archive/format.ts";
import { archiveIn, checkRows, verifyArchive } from "../../../core/archive/verify.ts";
import { emptyBytes, text, toBase64, utf8 } from "../../../core/types/bytes.ts";
import { messageOf } from "../../../core/types/errors.ts";
import { openApi } from "../api/api.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { CommandError, defineCommand, orFail, refuseArguments, say } from "../command.ts";
import type { CliContext } from "../context.ts";
import { textFlag } from "../flags.ts";
import { Crc64 } from "../migrate/crc64.ts";
import { Inventory, report } from "../migrate/report.ts";
import { fileArgument, ownerOnly, readSnapshotFile, verifySnapshot, warnOfLaterEntries } from "./snapshot.ts";

const check = defineCommand({
  usage: "consul migrate check [options]",
  description: `
Reads a running cluster of Consul 1.8 to 1.21, and reports what will move to Proconsul, what will not, and what depends on Envoy.
It fetches a snapshot, and tries the restore in its own memory. It writes no file, and changes nothing in the cluster.

With ACLs it needs a token with acl:write, as every snapshot does. Exits with 0 if everything moves, with 2 if something does
not, and with 1 if the cluster cannot be read.`,
  examples: [{ purpose: "Check a cluster", line: "consul migrate check -http-addr=10.0.0.1:8500" }],
  flags: clientAndServerFlags,
  async run(call) {
    const { context } = call;
    const { crypto, compression } = context;
    refuseArguments(call.args);
    const api = await openApi(call);
    const failed = "Error reading the cluster";
    const { body } = await orFail(
      "Error fetching a snapshot, which needs acl:write if ACLs are on",
      api.request({ method: "GET", path: "/v1/snapshot", responseBytesMax: archiveBytesMax }),
    );
    const archive = archiveIn(body, compression);
    const verified = await orFail(failed, verifyArchive(crypto, archive));
    const inventory = new Inventory();
    const refusal = await checkRows(crypto, archive, verified, (row) => inventory.add(row)).then(() => undefined, messageOf);
    const self = await orFail(failed, api.getJson("/v1/agent/self"));
    const members = await orFail(failed, api.getJson("/v1/agent/members"));
    const datacenters = await orFail(failed, api.getJson("/v1/catalog/datacenters"));
    const dropped = verified.summary?.dropped ?? new Map();
    const { lines, movesWhole } = report({ inventory, dropped, refusal, self, members, datacenters });
    say(context, lines.join("\n"));
    return movesWhole ? 0 : 2;
  },
});

const back = defineCommand({
  usage: "consul migrate back -data-dir=DIR FILE",
  description: `
Prepares the data directory of a stopped server, so that Consul starts on it with the state of the snapshot in FILE. Run it on
every server with the same file, as the user of the agent. Consul's servers must get the node IDs and addresses that the servers
had when the file was saved.

Unlike "consul snapshot restore", this leaves no moment in which Consul answers from an empty catalog.`,
  examples: [{ purpose: "Go back to Consul", line: "consul migrate back -data-dir=/var/lib/consul back.snap" }],
  flags: { "data-dir": textFlag("The server's data directory. Its folder raft must have been moved away.", "path") },
  async run({ context, args, flags }) {
    const { host, crypto, compression } = context;
    const dataDir = flags["data-dir"];
    if (!dataDir) throw new CommandError("Missing -data-dir, the data directory of the server");
    const content = await readSnapshotFile(context, fileArgument(args));
    const verified = await orFail("Error verifying snapshot", verifySnapshot(context, content));
    if (verified.meta.release === undefined)
      throw new CommandError(
        "This snapshot was saved by Consul, or by an earlier release of Proconsul. It lacks what was written since. Save a new one",
      );
    await requirePrepared(context, dataDir, verified.meta.servers);
    warnOfLaterEntries(context, verified);
    // Consul's servers start without a term, so their first entries have the term 1. A snapshot of
    // a higher term would look newer than those entries in an election.
    const meta = { ...verified.meta, term: 1, id: `1-${verified.meta.index}-0` };
    const folder = `${dataDir}/raft/snapshots/${meta.id}`;
    const unpack = async (): Promise<void> => {
      const crc = new Crc64();
      await host.makeDirectory(folder);
      await host.createFile(`${folder}/state.tmp`, emptyBytes, ownerOnly);
      await readArchive(crypto, archiveIn(content, compression)(), {
        onState: (piece) => host.appendFile(`${folder}/state.tmp`, crc.update(piece)),
      });
      await host.renameFile(`${folder}/state.tmp`, `${folder}/state.bin`);
      await host.createFile(
        `${folder}/meta.tmp`,
        utf8(JSON.stringify({ ...raftMeta(meta), CRC: toBase64(crc.digest()) })),
        ownerOnly,
      );
      await host.renameFile(`${folder}/meta.tmp`, `${folder}/meta.json`);
    };
    await orFail(`Error writing ${dataDir}/raft; remove that folder before you try again`, unpack());
    const saved = new Date(Number(verified.meta.id.split("-")[2])).toUTCString();
    say(context, `Prepared ${dataDir} for Consul, with the state of ${saved} (index ${meta.index}) and these servers:`);
    for (const { id, address } of meta.servers) say(context, `  ${id}  ${address}`);
    return 0;
  },
});

export const commands = { check, back };

async function requirePrepared(
  { host }: CliContext,
  dataDir: string,
  servers: readonly { readonly id: string }[],
): Promise<void> {
  const exists = async (name: string) =>
    (await orFail("Error reading the data directory", host.stat(dataDir + name))) !== undefined;
  if (!(await exists("/node-id")) && !(await exists("/serf")))
    throw new CommandError(`${dataDir} is not the data directory of an agent: it has neither node-id nor serf`);
  if (await exists("/raft"))
    throw new CommandError(`${dataDir}/raft exists. Stop the server, and move that folder away, for example to raft.proconsul`);
  // Without this file, the ID is in the server's configuration.
  if (!(await exists("/node-id"))) return;
  const id = text(await orFail("Error reading the node ID", host.readFile(`${dataDir}/node-id`))).trim();
  if (!servers.some((server) => server.id === id))
    throw new CommandError(
      `The node ${id} of ${dataDir} is not among the servers in the snapshot. Use a snapshot of its cluster`,
    );
}
