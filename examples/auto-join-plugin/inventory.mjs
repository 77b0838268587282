// An auto-join provider that finds the hosts with a role in an inventory file:
//
//   consul discover -plugin inventory.mjs provider=inventory path=hosts.json role=consul
import { readFile } from "node:fs/promises";

export default {
  name: "inventory",
  async discover({ path, role }, signal) {
    const hosts = JSON.parse(await readFile(path, { encoding: "utf8", signal }));
    return hosts.filter((host) => host.roles.includes(role)).map((host) => host.address);
  },
};
