import type { ServiceState } from "../../core/ports/host.ts";
import { monotonicMicros, sendToSocket } from "./unix-datagrams.ts";

const messages: Readonly<Record<ServiceState, () => string>> = {
  ready: () => "READY=1",
  alive: () => "WATCHDOG=1",
  stopping: () => "STOPPING=1",
  reloading: () => `RELOADING=1\nMONOTONIC_USEC=${monotonicMicros()}`,
};

/**
 * Tells systemd what this service does, at the socket that the variable NOTIFY_SOCKET names
 * (sd_notify). systemd listens only to the main process of a unit, so no other program can do it.
 * Does nothing if no service manager waits for it. Throws if it cannot be told.
 */
export function notifyServiceManager(state: ServiceState): void {
  const path = process.env["NOTIFY_SOCKET"] ?? "";
  if (path !== "") sendToSocket(path, messages[state]());
}
