// as-mac.sh preloads this into each Node process.
const { spawnSync } = require("node:child_process");
const fs = require("node:fs");
const { syncBuiltinESMExports } = require("node:module");

const hideProc = (path) => (typeof path === "string" ? path.replace(/^\/proc(?=\/|$)/, "/no-proc") : path);
const apply = (original, self, [path, ...rest]) => original.call(self, hideProc(path), ...rest);
for (const functions of [fs, fs.promises])
  for (const [name, original] of Object.entries(functions))
    if (/^[a-z]/.test(name) && typeof original === "function") functions[name] = new Proxy(original, { apply });

// Linux lacks O_EXLOCK. A lock that a child takes on an inherited descriptor has the same effect.
const exclusiveLock = 0x20;
const { open } = fs.promises;
fs.promises.open = async (path, flags, mode) => {
  const file = await open(path, flags, mode);
  if (!(flags & exclusiveLock) || spawnSync("/usr/bin/flock", ["--nonblock", "0"], { stdio: [file.fd] }).status === 0)
    return file;
  await file.close();
  throw Object.assign(new Error(`EAGAIN: resource temporarily unavailable, open '${path}'`), { code: "EAGAIN" });
};
syncBuiltinESMExports();

// `process.platform` is "darwin" for the program and the tests. Node itself, npm packages and
// our scripts still get "linux", because they choose native code by it.
const nativeCaller = /^node:|\/node_modules\/|\/scripts\/(?:setup|gates)\//;

Object.defineProperty(process, "platform", {
  get: function platform() {
    const { prepareStackTrace, stackTraceLimit } = Error;
    Object.assign(Error, { prepareStackTrace: (_, [caller]) => caller?.getFileName(), stackTraceLimit: 1 });
    const trace = {};
    Error.captureStackTrace(trace, platform);
    const file = trace.stack;
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
    return nativeCaller.test(file) ? "linux" : "darwin";
  },
});
