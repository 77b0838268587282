// For the first import of a command: answers --help with the comment at the top of that command.
import { readFileSync } from "node:fs";

if (process.argv.some((word) => /^(?:-h|--?help)$/.test(word))) {
  const [comment] = /(?:^\/\/.*\n)+/m.exec(readFileSync(process.argv[1], "utf8"));
  console.log(comment.replace(/^\/\/ ?/gm, "").trimEnd());
  process.exit(0);
}
