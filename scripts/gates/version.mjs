// package.json is the source of the version. This file knows where the copies are.
import { read, rootDocuments, sources } from "./sources.mjs";

const number = String.raw`\d+\.\d+\.\d+(?:[-~](?:alpha|beta|rc)\.?\d+)?`;

/** The text that stands before a copy. "Proconsul 0.1.0" is none: prose may name any release. */
const beforeCopy = [
  String.raw`"name": "(?:proconsul|@proconsul/agent)",\s+"version": "`,
  'proconsulVersion = "',
  "proconsul[-_:@=]",
  "Proconsul v",
  "name: proconsul\nversion: ",
  "appVersion: ",
  `Proconsul"?: ["']`,
  String.raw`\bis\s(?:at\s)?version\s`,
  "版本为 ",
];
const copy = new RegExp(`(?<=${beforeCopy.join("|")})${number}`, "g");
const distTag = /(?<="publishConfig": \{\s*"tag": ")\w+/;

export const plantedVersion = "npm install ./proconsul-0.0.1.tgz";

export const currentVersion = () => JSON.parse(read("package.json").text).version;

/** Debian sorts "1.0.0~rc.1" before "1.0.0", but "1.0.0-rc.1" after it. */
export const debianVersion = (version) => version.replace("-", "~");

/** All files that may have a copy. The changelog is about earlier releases, too. */
export function versionedFiles() {
  const top = rootDocuments().filter((name) => name !== "CHANGELOG.md");
  const manifests = ["package.json", "package-lock.json", "deno.json"];
  const code = [...manifests, "core/version.ts", "deploy/helm/Chart.yaml", "tests/cases/cli/agent.txt"];
  return [...[...code, ...top].map(read), ...sources(["docs", "examples"], /\.(?:md|json|yaml)$/)];
}

export function withCurrentVersion(text) {
  const version = currentVersion();
  // Only the Debian package has an underscore in its name.
  const updated = text.replace(copy, (_, at) => (text[at - 1] === "_" ? debianVersion(version) : version));
  // With "latest", `npm publish` would make a prerelease the version that everyone installs.
  return updated.replace(distTag, version.includes("-") ? "next" : "latest");
}

export function staleVersions({ file, text }) {
  const wanted = withCurrentVersion(text).split("\n");
  const advice = `the version is ${currentVersion()}; run \`npm run version\``;
  return text.split("\n").flatMap((line, at) => (line === wanted[at] ? [] : `${file}:${at + 1}: ${advice}`));
}
