// Turns off Bun's timeout of five seconds for `bun test FILE`. bunfig.toml loads this file.
// Bun resets the timeout for each test file, so it is set whenever such a file is loaded.
import { setDefaultTimeout } from "bun:test";
import { readFileSync } from "node:fs";

Bun.plugin({
  name: "no timeout",
  setup({ onLoad }) {
    onLoad({ filter: /\.test\.ts$/ }, ({ path }) => {
      setDefaultTimeout(0);
      return { contents: readFileSync(path, "utf8"), loader: "ts" };
    });
  },
});
