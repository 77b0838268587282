import { assert, describe, itExceptOn } from "../support/harness.ts";
import { claim, deferred, type Subject } from "./subject.ts";

/** The subject's files. A directory comes to exist with its first file. */
export interface WatchedFiles {
  write(path: string, content: string): void;
  remove(path: string): void;
  /** Replaces what is at `to`. */
  rename(from: string, to: string): void;
  /** Makes `path` a symbolic link to `target`, also if it is one already. Undefined: no links. */
  readonly link: ((target: string, path: string) => void) | undefined;
}

interface Change {
  readonly before: readonly (readonly [path: string, content: string])[];
  readonly watched: string;
  readonly act: (path: (name: string) => string) => void;
}

export function fileWatchContract(subject: Subject<"fileWatch">, files: WatchedFiles, folder: string): void {
  const { fileWatch } = subject.runtime;

  /** Follows until the first two calls: the beginning, and one change. */
  const follow = (path: string) => {
    const begun = deferred<void>();
    const changed = deferred<void>();
    let calls = 0;
    const end = fileWatch.follow([path], () => {
      calls++;
      if (calls === 1) begun.resolve();
      else changed.resolve();
    });
    return { begun: begun.promise, changed: changed.promise, end, calls: () => calls };
  };

  const changes: Readonly<Record<string, Change>> = {
    "another content of the same size": {
      before: [["a", "one"]],
      watched: "a",
      act: (path) => files.write(path("a"), "other"),
    },
    "a file that takes another's place, as editors write it": {
      before: [["a", "one"]],
      watched: "a",
      act: (path) => {
        files.write(path("a.tmp"), "one");
        files.write(path("a.tmp"), "new");
        files.rename(path("a.tmp"), path("a"));
      },
    },
    "a file that comes to exist": { before: [], watched: "late", act: (path) => files.write(path("late"), "x") },
    "a file that is gone": { before: [["a", "one"]], watched: "a", act: (path) => files.remove(path("a")) },
    "a new file in a directory": {
      before: [["d/a", "one"]],
      watched: "d",
      act: (path) => files.write(path("d/b"), "x"),
    },
    "another content of a file in a directory": {
      before: [["d/a", "one"]],
      watched: "d",
      act: (path) => files.write(path("d/a"), "other"),
    },
  };

  describe(`file watch of ${subject.name}`, () => {
    claim(subject, "FileWatch reports written, replaced, created and removed files, but not an unchanged one", async () => {
      let count = 0;
      const still = `${folder}/still`;
      files.write(still, "x");
      const unchanged = follow(still);
      await Promise.all(
        Object.values(changes).map(async ({ before, watched, act }) => {
          const own = `${folder}/${count++}`;
          const path = (name: string): string => `${own}/${name}`;
          files.write(path("other"), "x");
          for (const [name, content] of before) files.write(path(name), content);
          const followed = follow(path(watched));
          await followed.begun;
          act(path);
          await followed.changed;
          followed.end();
          act(path);
        }),
      );
      const last = follow(still);
      await Promise.all([last.begun, unchanged.begun]);
      files.write(still, "y");
      await Promise.all([last.changed, unchanged.changed]);
      assert.deepEqual([unchanged.calls(), last.calls()], [2, 2]);
      unchanged.end();
      last.end();
    });

    const { link } = files;
    const linkClaim = async (link: (target: string, path: string) => void): Promise<void> => {
      const path = (name: string): string => `${folder}/map/${name}`;
      files.write(path("..1/a.json"), "{}");
      files.write(path("..2/a.json"), "{}");
      link("..1", path("..data"));
      link("..data/a.json", path("a.json"));
      const directory = follow(`${folder}/map`);
      const file = follow(path("a.json"));
      await Promise.all([directory.begun, file.begun]);
      link("..2", path("..data"));
      await Promise.all([directory.changed, file.changed]);
      directory.end();
      file.end();
    };
    if (link !== undefined)
      itExceptOn(
        { win32: "a symbolic link needs a privilege" },
        "FileWatch reports a retargeted symlink in the path, as in a Kubernetes ConfigMap",
        () => subject.run(() => linkClaim(link)),
      );
  });
}
