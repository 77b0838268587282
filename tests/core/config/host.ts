/**
 * A host in memory for reading configurations. It has files by path, and one private address by
 * default.
 */

import { utf8 } from "../../../core/base/bytes.ts";
import type { ConfigHost } from "../../../core/config/load.ts";

type Interfaces = ReturnType<ConfigHost["interfaces"]>;

const loopback = (address: string, prefixLength: number): Interfaces[number] => ({
  ...{ name: "lo", address, family: 4, internal: true, prefixLength },
  ...{ flags: ["up", "loopback"], hasDefaultRoute: false },
});

export function configHost(
  files: Readonly<Record<string, string | Uint8Array>> = {},
  addresses: readonly string[] = ["192.0.2.2"],
): ConfigHost {
  const interfaces: Interfaces = [
    loopback("127.0.0.1", 8),
    ...addresses.map((address, at) => ({
      name: `eth${at}`,
      address,
      family: address.includes(":") ? (6 as const) : (4 as const),
      internal: false,
      prefixLength: address.includes(":") ? 64 : 24,
      flags: ["up", "broadcast", "multicast"] as const,
      hasDefaultRoute: at === 0,
    })),
  ];
  const directory = (path: string): string => `${path.replace(/\/+$/, "")}/`;
  return {
    interfaces: () => interfaces,
    hostname: () => "vm",
    fileDescriptorsMax: () => 20000,
    readFile: async (path) => {
      const content = files[path];
      if (content === undefined) throw new Error(`open ${path}: no such file or directory`);
      return typeof content === "string" ? utf8(content) : content;
    },
    stat: async (path) => {
      const content = files[path];
      if (content !== undefined) return { kind: "file", size: content.length };
      if (Object.keys(files).some((name) => path.startsWith(`${name}/`))) throw new Error(`stat ${path}: not a directory`);
      return Object.keys(files).some((name) => name.startsWith(directory(path))) ? { kind: "directory", size: 0 } : undefined;
    },
    readDirectory: async (path) => {
      const inside = Object.keys(files).filter((name) => name.startsWith(directory(path)));
      return [...new Set(inside.map((name) => name.slice(directory(path).length).split("/")[0] as string))].sort();
    },
  };
}
