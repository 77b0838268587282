/**
 * The entry of dist/image-builder.cjs, which `node --build-snapshot` runs (see heap-image.ts).
 * Its argument names the script for the image.
 *
 * Variables of modules stay in the image, so they must hold nothing of this process or its user.
 */
import { readFileSync } from "node:fs";
import Module from "node:module";
import "node:os"; // every command needs it, but no rehearsal does
import { startupSnapshot } from "node:v8";
import { runInThisContext } from "node:vm";
import { evaluate, restoreEnvironment } from "./script.ts";

const file = `${__dirname}/${process.argv[2]}.cjs`;
const { rehearse, run } = evaluate(runInThisContext(readFileSync(file, "latin1"), file), file, Module);

void rehearse();
startupSnapshot.setDeserializeMainFunction(() => {
  restoreEnvironment();
  run();
});
