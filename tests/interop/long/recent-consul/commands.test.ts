/**
 * Each command line works on its own agent. Exit codes, standard output and effects must be equal.
 * Errors are not compared, because ours also say what to do.
 */
import { describe } from "../../../support/harness.ts";
import { findRecentConsul, versionOf } from "../../../support/peer.ts";
import { compareAgents } from "../../differential/compare-agents.ts";

const found = findRecentConsul();
const acl = 'acl { enabled = true tokens { initial_management = "root" default = "root" } }';

const incomparable = /--- stderr\n[\s\S]*|(?<=Hash: +)\w+|(?<=(?:Create|Modify) Index: +|snapshot to index )\d+/g;
/** Proconsul prints these lines as Consul 2.1 does, and 1.21 lacks them. */
const addedAfterConsul121 = /^(?:Name: .*\n(?=AccessorID: )|TokenNameFormat: .*\n|(?:dc1 +)?inference-gateway +0\n)/;

describe("commands compared with a recent Consul", { skip: "missing" in found && found.missing }, () => {
  compareAgents({
    consul: "path" in found ? found.path : "",
    cases: "recent-consul/commands.txt",
    flags: [`-hcl=${acl}`, "-hcl=ports { grpc_tls = -1 }"],
    ignored:
      versionOf(found) === "1.21" ? new RegExp(`${incomparable.source}|${addedAfterConsul121.source}`, "gm") : incomparable,
    // Consul takes the identities of a token or role from a map.
    unordered: /^ +\S+ \(Datacenters?: .*\)(?:\n +\S+ \(Datacenters?: .*\))+/gm,
  });
});
