/** The machines for which executables are built. Linux without "-musl" has glibc. */
export const targets = [
  "linux-x64",
  "linux-arm64",
  "linux-x64-musl",
  "linux-arm64-musl",
  "darwin-x64",
  "darwin-arm64",
  "windows-x64",
  "windows-arm64",
];

const hasMusl = process.platform === "linux" && process.report.getReport().header.glibcVersionRuntime === undefined;

/** The target of the machine that builds. */
export const ownTarget = `${process.platform.replace("win32", "windows")}-${process.arch}${hasMusl ? "-musl" : ""}`;

/** The name of a program's file on a target. */
export const programName = (name, target) => (target.startsWith("windows") ? `${name}.exe` : name);
