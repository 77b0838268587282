/** How each system's service manager is asked for the state of a service. */
import type { ServiceQuery } from "../../../core/ports/host.ts";
import { windowsProgram } from "../system/system-program.ts";

/** Implements `Host.serviceQuery`. */
export function serviceQuery(name: string, platform: NodeJS.Platform = process.platform): ServiceQuery {
  return (platform === "win32" ? windowsQuery : platform === "darwin" ? launchdQuery : systemdQuery)(name);
}

function systemdQuery(name: string): ServiceQuery {
  return {
    manager: "systemd",
    argv: ["systemctl", "show", "--property=LoadState,ActiveState", "--", name],
    isMissing: (_code, output) => /^LoadState=not-found$/m.test(output),
    stateOf: (output) => /^ActiveState=(.*)$/m.exec(output)?.[1],
    running: ["active", "reloading"],
    pending: ["activating", "deactivating"],
  };
}

function launchdQuery(name: string): ServiceQuery {
  return {
    manager: "launchd",
    argv: ["/bin/launchctl", "print", name.includes("/") ? name : `system/${name}`],
    isMissing: (code) => code === 113,
    // Lines that are indented further have the states of other things.
    stateOf: (output) => /^\tstate = (.*)$/m.exec(output)?.[1],
    running: ["running"],
    pending: ["xpcproxy"],
  };
}

/** Consul's names for the states 1 to 7. */
const windowsStates = ["Stopped", "StartPending", "StopPending", "Running", "ContinuePending", "PausePending", "Paused"];

function windowsQuery(name: string): ServiceQuery {
  return {
    manager: "the Windows service manager",
    argv: [windowsProgram("sc"), "query", name],
    // sc takes a name with "=" for an option, and lists other services.
    isMissing: (code) => code === 1060 || name.includes("="),
    // The labels are translated. The first indented number is the type, and the second the state.
    stateOf: (output) => windowsStates[Number([...output.matchAll(/^[ \t][^:\n]+: +([0-9a-f]+) /gm)][1]?.[1]) - 1],
    running: ["Running"],
    pending: windowsStates.filter((state) => state.endsWith("Pending")),
  };
}
