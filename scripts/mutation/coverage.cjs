// Records which mutants a test reaches. It is loaded into the test's process and into all that this
// starts. It writes at once, because tests kill their programs.
const { appendFileSync } = require("node:fs");

const logPath = process.env.MUTATION_LOG;
/** A program belongs to the test that has started it. */
let name = process.env.MUTATION_TEST ?? "";
const reached = new Set();

exports.log = (entry) => appendFileSync(logPath, `${JSON.stringify(entry)}\n`);

exports.setCurrentTest = (test) => {
  name = process.env.MUTATION_TEST = test;
  reached.clear();
};

function count(_, mutantId) {
  if (!reached.has(mutantId)) exports.log({ name, mutantId });
  reached.add(mutantId);
  return true;
}

// Instrumented code counts in this object.
if (logPath !== undefined) globalThis.__stryker__ = { mutantCoverage: { static: new Proxy({}, { set: count }), perTest: {} } };
