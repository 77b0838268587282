/** The files of an agent's identity, gossip, recovery and enrollment, written for fixed inputs. */

import { dataFormatFile, migrateDataFormat } from "../../adapters/ports/portable/storage/data-format.ts";
import { MemoryFileStore } from "../../adapters/ports/portable/storage/memory.ts";
import { createRuntime } from "../../adapters/runtimes/node/runtime.ts";
import { loadOrCreateNodeId } from "../../core/agent/identity.ts";
import { Reboot } from "../../core/agent/local/reboot.ts";
import { openKeyrings } from "../../core/agent/members/keyring-files.ts";
import { noteEarlyLog, withEarlyEntriesMarked } from "../../core/agent/migrations/log.ts";
import { markAsProconsul } from "../../core/agent/server/raft/foreign-log.ts";
import { peersFileName, persistLogConflict, recoverRaftConfiguration } from "../../core/agent/server/raft/recovery.ts";
import { type Bytes, text, utf8 } from "../../core/base/bytes.ts";
import { AgentError } from "../../core/base/errors/errors.ts";
import type { FileStore } from "../../core/ports/storage.ts";
import { entryNoop } from "../../core/protocols/raft/messages.ts";
import { lanSnapshotFile, type SnapshotContent } from "../../core/protocols/serf/snapshot.ts";
import { SnapshotFile } from "../../core/protocols/serf/snapshot-file.ts";
import { proconsulVersion } from "../../core/version.ts";
import { enroll } from "../../plugins/join-codes/enroll.ts";
import { formatCode } from "../../plugins/shared/join-code.ts";
import { deriveJoinCodeKeys, openRequest, sealGrantForRendezvous } from "../../plugins/shared/join-code-exchange.ts";
import { assert } from "../support/harness.ts";
import { assertAccepted, ofConsul, StoppedServer } from "../support/migration.ts";
import { silent as logger } from "../support/raft-driver.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

const runtime = createRuntime();
const nodeId = "adf4238a-882b-9ddc-4a9d-5b6758e4159e";
const firstKey = new Uint8Array(32).fill(1).toBase64();
const secondKey = new Uint8Array(32).fill(2).toBase64();
const log = { hardState: { term: 2 }, entries: [{ index: 1, term: 2, type: entryNoop, data: utf8("") }] };
const keyPattern = /[0-9a-f]{64,}/g;

export async function writeAgentFiles(files: FileStore): Promise<void> {
  await loadOrCreateNodeId({ nodeId } as never, files, runtime.crypto, logger);
  await new Reboot({ files, logger, clock: new VirtualClock() } as never).load("boot");
  await writeKeyrings(files);
  await writeSerfSnapshot(files);
  await writeRaftFiles(files);
}

/** The records that need a store of their own, or have a part that differs from run to run. */
export async function otherAgentRecords(): Promise<Record<string, string>> {
  const unknownBoot = new MemoryFileStore();
  await new Reboot({ files: unknownBoot, logger, clock: new VirtualClock() } as never).load();

  const server = new StoppedServer(ofConsul());
  assertAccepted(await server.migrate({ config: {}, address: "10.0.0.1:8300" }));

  return {
    "boot-id of a system without one": await readText(unknownBoot, "boot-id"),
    "record of consul migrate": text(server.read("raft/migrate.json")),
    "version file": await versionFile(),
    ...(await joinCodeRecords()),
  };
}

async function readText(files: FileStore, name: string): Promise<string> {
  return text((await files.get(name)) ?? assert.fail(`${name} is missing`));
}

/** The WAN's file stays as the first start has written it, and the LAN's gets a second key. */
async function writeKeyrings(files: FileStore): Promise<void> {
  const config = { server: true, ports: { serfWan: 8302 }, encrypt: firstKey } as never;
  const { lan } = await openKeyrings({ config, files, logger });
  await lan?.storeKeys?.([secondKey, firstKey]);
}

/** The first write creates the file, and the second appends each kind of line. */
async function writeSerfSnapshot(files: FileStore): Promise<void> {
  const aliveAt = (name: string, host: string) => new Map([[name, { host, port: 8301 }]]);
  let content: SnapshotContent = { alive: aliveAt("a", "10.0.0.1"), clock: 1, eventClock: 2, queryClock: 3, left: false };
  const clock = new VirtualClock();
  const file = new SnapshotFile({ files, name: lanSnapshotFile, clock, logger, found: undefined, content: () => content });
  await file.flush();

  content = { alive: aliveAt("b", "fd00::2"), clock: 4, eventClock: 5, queryClock: 6, left: true };
  await file.close();
}

async function writeRaftFiles(files: FileStore): Promise<void> {
  await files.put(peersFileName, utf8(JSON.stringify([{ id: nodeId, address: "10.0.0.1:8300" }])));
  await recoverRaftConfiguration({ files, logger, nodeId }, log as never);
  await persistLogConflict({ files, logger }, new AgentError("log-conflict", { message: "reason" }));
  await markAsProconsul(files);

  await noteEarlyLog(files, 4);
  const raft = await withEarlyEntriesMarked({ load: async () => log } as never, files);
  await raft.load();
}

async function versionFile(): Promise<string> {
  const files = new MemoryFileStore();
  await migrateDataFormat({
    path: "data",
    versions: files,
    files,
    hasLog: async () => false,
    predatesVersions: async () => false,
  });
  return (await readText(files, dataFormatFile)).replace(proconsulVersion, "<release>");
}

/** An agent's record of a join code, during the request and after it. */
async function joinCodeRecords(): Promise<Record<string, string>> {
  const web = runtime.crypto.web();
  const secret = new Uint8Array(16);
  const keys = await deriveJoinCodeKeys(web, secret);
  const deposit = await sealGrantForRendezvous(web, secret, { datacenter: "dc1", gossipKey: firstKey });
  const files = new MemoryFileStore();
  const name = `join-codes/${keys.id}.json`;

  let pending = "";
  async function request({ body }: { readonly body: Bytes }) {
    pending = await readText(files, name);
    const opened = await openRequest(web, keys, JSON.parse(text(body)).Sealed);
    const response = await opened?.respond({ deposit, infrastructure: "me/sample", token: "t" });
    return { status: 200, body: utf8(JSON.stringify(response)) };
  }
  const ports = {
    httpClient: { request },
    streams: { connect: async () => ({ local: { host: "10.0.0.2" }, abort() {} }) },
    openStorage: async () => ({ files, async close() {} }),
  };
  const code = formatCode({ secret, issuer: { kind: "rendezvous", url: "https://rendezvous.example" } });
  const settings = new Map(Object.entries({ join_code: code, data_dir: "data", node_name: "n" }));
  await enroll({ runtime: { ...runtime, ...ports }, sources: { scalars: settings }, settings, print() {} } as never);

  return {
    "join code's record before the response": pending.replace(keyPattern, "<key>"),
    "join code's record": await readText(files, name),
  };
}
