import { writeToSyslog } from "../../../adapters/node-api/host/host.ts";
import { assert, itExceptOn } from "../../support/harness.ts";
import { temporaryFolder } from "../../support/system.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

itExceptOn(
  { win32: "syslog needs Linux", darwin: "syslog needs Linux" },
  "writeToSyslog uses the format of Go's log/syslog, and throws when the daemon is gone",
  async () => {
    // This module loads functions of Linux.
    const { NotifySocket } = await import("../../support/notify-socket.ts");
    const daemon = new NotifySocket(`@${temporaryFolder()}`);
    writeToSyslog(new VirtualClock(), { priority: 134, message: "agent: started" }, daemon.path);
    assert.equal(await daemon.next(), `<134>Nov 14 22:13:20 consul[${process.pid}]: agent: started\n`);
    daemon.close();
    assert.throws(
      () => writeToSyslog(new VirtualClock(), { priority: 134, message: "lost" }, daemon.path),
      /cannot write to @.*: ECONNREFUSED/,
    );
  },
);
