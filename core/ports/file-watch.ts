/** Reports when files change, whoever changes them. */
export interface FileWatch {
  /**
   * Calls `changed` once when it has begun to watch, so that nothing is missed that changed before.
   * After that, calls it when something at `paths` has changed and has then been stable for a
   * second or more. Several changes may be one call. The returned function ends it.
   *
   * A path may name a file or a directory. A directory stands for the files in it, but not for
   * those in directories below it. Symbolic links are followed, and a link that now leads elsewhere
   * is a change. A path may be missing, and come to exist later.
   */
  follow(paths: readonly string[], changed: () => void): () => void;
}
