// The licence notices that every package of the program must carry.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../setup/process.mjs";
import { componentsOfExecutable } from "./inventory.mjs";

/** The file `copyright` of an executable: our licence, and those of its runtime and libraries. */
export function executableCopyright(executable) {
  return `${readFileSync(join(root, "LICENSE"), "utf8")}\n${formatNotices(componentsOfExecutable(executable))}`;
}

/** The notices of components of inventory.mjs, and of their parts. Equal texts appear once. */
export function formatNotices(components) {
  const headingsByText = new Map();
  const add = (component, suffix) => {
    const title = [component.name, component.version].filter(Boolean).join(" ");
    const source = component.source === undefined ? "" : `\nSource code: ${component.source}`;
    headingsByText.set(component.text, [...(headingsByText.get(component.text) ?? []), `# ${title}${suffix}${source}`]);
  };
  for (const component of components) {
    add(component, "");
    for (const part of component.parts ?? []) add(part, `, in ${component.name}`);
  }

  const sections = [...headingsByText].map(([text, headings]) => `${headings.join("\n")}\n\n${text}\n`);
  return `The program contains this software of others.\n\n${sections.join("\n")}`;
}
