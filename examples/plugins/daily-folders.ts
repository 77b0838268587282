// A snapshot target: stores scheduled snapshots in one directory for each day.
//
//   plugins { "./daily-folders.ts" {} }
//   snapshot_schedule { path = "daily:///var/backups/consul" }
import { createReadStream } from "node:fs";
import { mkdir, open, readdir, rename, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { definePlugin, type SnapshotTarget } from "proconsul/plugin";

function openTarget(url: string): SnapshotTarget {
  const root = url.slice("daily://".length);
  // A name looks like consul-dc1-20270101T050000Z-5f3a9c1e.snap.
  const pathOf = (name: string) => join(root, /(\d{8})T/.exec(name)?.[1] ?? "other", name);

  return {
    async list(prefix) {
      await mkdir(root, { recursive: true, mode: 0o700 });
      const paths = await readdir(root, { recursive: true });
      return paths.map((path) => basename(path)).filter((name) => name.startsWith(prefix));
    },
    async write(name, content) {
      // The file gets its name only when it is complete. It contains all secrets of the cluster.
      const unfinished = join(root, "unfinished");
      await mkdir(dirname(pathOf(name)), { recursive: true, mode: 0o700 });
      const file = await open(unfinished, "w", 0o600);
      try {
        for await (const chunk of content) await file.appendFile(chunk);
        await file.sync();
      } finally {
        await file.close();
      }
      await rename(unfinished, pathOf(name));
    },
    read: (name) => createReadStream(pathOf(name)),
    remove: (name) => rm(pathOf(name), { force: true }),
  };
}

export default definePlugin({
  name: "daily-folders",
  setup({ addSnapshotTarget }) {
    addSnapshotTarget({ scheme: "daily", open: openTarget });
  },
});
