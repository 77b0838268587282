/** Tests the contract of every port, for the current runtime and for the simulator. */
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { compression } from "../../../adapters/ports/node-api/compression.ts";
import { busyClockContract, clockContract } from "../../contract/clock.ts";
import { compressionContract } from "../../contract/compression.ts";
import { cryptoContract } from "../../contract/crypto.ts";
import {
  bothFamiliesContract,
  datagramsContract,
  multicastContract,
  receiveBufferContract,
  requestContract,
} from "../../contract/datagrams.ts";
import { fileWatchContract } from "../../contract/file-watch.ts";
import { hostContract } from "../../contract/host.ts";
import { httpClientContract } from "../../contract/http-client.ts";
import { httpServerContract } from "../../contract/http-server.ts";
import { http2Contract } from "../../contract/http2.ts";
import { logFollowContract } from "../../contract/log-follow.ts";
import { processesContract } from "../../contract/processes.ts";
import { randomContract } from "../../contract/random.ts";
import { streamsContract, unavailableAddressContract } from "../../contract/streams.ts";
import { telemetryContract } from "../../contract/telemetry.ts";
import { tlsContract } from "../../contract/tls.ts";
import { warningsContract } from "../../contract/warnings.ts";
import { World } from "../../simulator/world.ts";
import { freePorts } from "../../support/free-ports.ts";
import { otherLoopback } from "../../support/system.ts";
import { createRuntime, name } from "../../support/this-runtime.ts";

const lines: string[] = [];
const folder = mkdtempSync(join(tmpdir(), "proconsul-contract-"));
process.on("exit", () => rmSync(folder, { recursive: true, force: true }));

const real = {
  name,
  runtime: createRuntime({ logSink: (line) => lines.push(line) }),
  address: "127.0.0.1",
  port: async (): Promise<number> => (await freePorts(1))[0] as number,
  run: (body: () => Promise<void>): Promise<void> => body(),
  ...otherLoopback,
};

clockContract(real);
busyClockContract(real);
randomContract(real);
cryptoContract(real);
datagramsContract(real);
if (name !== "deno") receiveBufferContract(real);
if (name !== "deno") requestContract(real);
multicastContract(real);
bothFamiliesContract(real);
streamsContract(real);
unavailableAddressContract(real);
tlsContract(real);
processesContract(real);
hostContract(real, folder);
fileWatchContract(
  real,
  {
    write(path, content) {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, content);
    },
    remove: (path) => rmSync(path, { force: true }),
    rename: renameSync,
    link(target, path) {
      symlinkSync(target, `${path}.new`);
      renameSync(`${path}.new`, path);
    },
  },
  join(folder, "watched"),
);
http2Contract(real);
httpClientContract(real);
// On Windows, the runtimes have named pipes in the place of Unix sockets.
httpServerContract(real, process.platform === "win32" ? `\\\\.\\pipe\\${crypto.randomUUID()}` : join(folder, "http.sock"));
telemetryContract();
logFollowContract(real);
warningsContract(name, real.runtime.warnings, real.runtime.warnings);
compressionContract("node-api", compression);

const world = new World("contract");
const host = world.host("a");
const simulated = {
  name: "sim",
  runtime: host.runtime,
  address: host.address,
  port: async (): Promise<number> => 0,
  run: (body: () => Promise<void>): Promise<void> => world.run(body()),
};

clockContract(simulated);
randomContract(simulated);
cryptoContract(simulated);
datagramsContract(simulated);
fileWatchContract(
  simulated,
  {
    write(path, content) {
      host.files[path] = content;
    },
    remove: (path) => delete host.files[path],
    rename(from, to) {
      host.files[to] = host.files[from] as string;
      delete host.files[from];
    },
    link: undefined,
  },
  "/watched",
);
streamsContract(simulated);
httpClientContract(simulated);
