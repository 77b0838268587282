// Reads the texts in descriptions/. They are not in the code, so that no bundle carries them.
import { readFileSync } from "node:fs";
import { load } from "js-yaml";

/**
 * Returns the sections of a file, each with its `title` and its `entries` of a name and a text.
 * Throws unless the file describes every name in `required`, none twice, and only those in `known`.
 */
export function readDescriptions(name, { known, required = known }) {
  const file = `scripts/docs/descriptions/${name}.yaml`;
  const sections = Object.entries(load(readFileSync(file, "utf8"))).map(([title, texts]) => ({
    title,
    entries: Object.entries(texts).flatMap(([names, text]) => names.split(", ").map((each) => [each, text])),
  }));
  const described = sections.flatMap(({ entries }) => entries.filter(([, text]) => text).map(([each]) => each));
  const errors = [
    ...required.filter((each) => !described.includes(each)).map((each) => `${each} has no description`),
    ...described.filter((each) => !known.includes(each)).map((each) => `${each} is not in the code`),
    ...described.filter((each, at) => described.indexOf(each) < at).map((each) => `${each} is described twice`),
  ];
  if (errors.length > 0) throw new Error(errors.map((error) => `${file}: ${error}`).join("\n"));
  return sections;
}
