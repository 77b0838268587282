/** `provider=file`: a file lists the addresses, and may change while the agent runs. */
import { AgentError } from "../../../core/types/errors.ts";
import { listBytesMax, parseAddressList } from "../address-list.ts";
import type { DiscoveryProvider } from "../extension.ts";
import { need } from "../needs.ts";

export const provider: DiscoveryProvider = {
  name: "file",
  help: `The addresses in a file, which is watched for changes.

The file holds HOST or HOST:PORT, separated by white space or commas. # begins a comment.
It need not exist when the agent starts.`,
  keys: { path: { help: "The path of the file.", required: true } },

  async discover({ path = "" }, _signal, { runtime }) {
    const host = need(runtime, "host");
    const found = await host.stat(path);
    // Reading a pipe or a device may never end.
    if (found !== undefined && (found.kind !== "file" || found.size > listBytesMax))
      throw new AgentError("rejected", { message: `${path} must be a regular file of at most ${listBytesMax} bytes` });
    return parseAddressList(await host.readFile(path));
  },

  watch({ path = "" }, changed, signal, { runtime }) {
    if (runtime.fileWatch !== undefined) signal.addEventListener("abort", runtime.fileWatch.follow([path], changed));
  },
};
