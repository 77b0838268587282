/** Reports when files change, whoever changes them. */
export interface FileWatch {
  /**
   * Watches `paths`, and returns a function that stops watching. `changed` is called once when the
   * watch is established, so that the caller does not miss earlier changes. After that, it is
   * called when something has changed and then stayed unchanged for at least a second. Several
   * changes may be reported by one call.
   *
   * A path may name a file or a directory. Directories are not watched recursively. Symbolic links
   * are followed, and changing a link's target counts as a change. A path does not have to exist
   * yet.
   */
  follow(paths: readonly string[], changed: () => void): () => void;
}
