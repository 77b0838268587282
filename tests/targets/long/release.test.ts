/** scripts/release, for one target with packages for servers and one without. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { before } from "node:test";
import { Spec, Validation } from "@cyclonedx/cyclonedx-library";
import { proconsulVersion } from "../../../core/version.ts";
import { kubernetesProgram, missingControlPlane } from "../../kubernetes/control-plane.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { root, run, temporaryFolder } from "../../support/program.ts";

interface Component {
  readonly name: string;
  readonly version?: string;
  readonly purl?: string;
  readonly components?: readonly Component[];
  readonly properties?: readonly { readonly value: string }[];
}

const name = `proconsul-${proconsulVersion}`;
const debianPackage = `proconsul_${proconsulVersion.replace("-", "~")}-1_amd64.deb`;

function named(components: readonly Component[] | undefined, wanted: string): Component {
  const found = components?.find((component) => component.name === wanted);
  assert.ok(found, `the SBOM lacks ${wanted}`);
  return found;
}

describe("scripts/release", { skip: missingControlPlane() }, () => {
  let folder: string;
  const release = () => run(join(root, "scripts/release"), ["--target=linux-x64", "--target=darwin-arm64", folder]);
  const inFolder = async (command: string, ...args: string[]) => (await run(command, args, { cwd: folder })).stdout;
  const readSbom = () => readFileSync(join(folder, `${name}.cdx.json`), "utf8");

  before(async () => {
    folder = temporaryFolder();
    const built = await release();
    assert.equal(built.code, 0, built.stderr);
  });

  it("scripts/release builds all artifacts with checksums and rejects a non-empty output directory", async () => {
    const files = [
      ...[
        "-chart.tgz",
        "-darwin-arm64.tar.gz",
        "-linux-amd64.tar.gz",
        "-playground.html",
        "-site.tar.gz",
        ".cdx.json",
        ".tgz",
      ].map((end) => name + end),
      debianPackage,
    ];
    assert.deepEqual(readdirSync(folder).sort(), ["SHA256SUMS", ...files]);
    const guide = readFileSync(join(root, "docs/guides/installing.md"), "utf8");
    assert.deepEqual(
      files.filter((file) => !guide.includes(`\`${file}\``)),
      [`${name}-playground.html`, `${name}-site.tar.gz`],
    );
    assert.equal(await inFolder("sha256sum", "--check", "SHA256SUMS"), files.map((file) => `${file}: OK\n`).join(""));
    assert.match(await inFolder("tar", "-tf", `${name}-darwin-arm64.tar.gz`), /\/bin\/consul\n.*\/copyright\n/);
    assert.match(await inFolder("tar", "-tf", `${name}-site.tar.gz`), /-site\/index\.html\n/);
    const rendered = await inFolder(kubernetesProgram("helm"), "template", `${name}-chart.tgz`, "--set=prometheus.enabled=true");
    assert.ok(rendered.includes(`image: "proconsul:${proconsulVersion}"`) && rendered.includes("alert: ConsulNoLeader"));

    const sums = readFileSync(join(folder, "SHA256SUMS"), "utf8");
    assert.match((await release()).stderr, /is not empty/);
    assert.equal(readFileSync(join(folder, "SHA256SUMS"), "utf8"), sums);
  });

  it("a release's SBOM conforms to the schema of CycloneDX 1.6", async () => {
    assert.equal(await new Validation.JsonStrictValidator(Spec.Version.v1dot6).validate(readSbom()), null);
  });

  it("a release's SBOM lists embedded packages and the runtime, with the files that contain them", () => {
    const { components } = JSON.parse(readSbom()) as Component;
    const filesOf = (wanted: string) => named(components, wanted).properties?.map(({ value }) => value);
    const executables = [`${name}-darwin-arm64.tar.gz`, `${name}-linux-amd64.tar.gz`, debianPackage];

    assert.match(named(named(components, "jiti").components, "@babel/core").purl ?? "", /^pkg:npm\/%40babel\/core@\d/);
    assert.match(named(named(components, "bun").components, "WebKit").version ?? "", /^[0-9a-f]{40}$/);
    assert.deepEqual(new Set(filesOf("bun")), new Set(executables));
    assert.deepEqual(new Set(filesOf("jiti")), new Set([...executables, `${name}.tgz`]));
    assert.deepEqual(filesOf("minisearch"), [`${name}-site.tar.gz`]);
  });

  it("each archive of a release has a notice for every component that the SBOM lists for it", async () => {
    const { components = [] } = JSON.parse(readSbom()) as Component;
    const playground = readFileSync(join(folder, `${name}-playground.html`), "utf8");
    const noticesIn = {
      [`${name}.tgz`]: "package/LICENSES-OF-LIBRARIES.md",
      [`${name}-darwin-arm64.tar.gz`]: `${name}/copyright`,
      [`${name}-linux-amd64.tar.gz`]: `${name}/share/doc/proconsul/copyright`,
      [`${name}-site.tar.gz`]: `${name}-site/LICENSES-OF-LIBRARIES.txt`,
    };
    for (const [file, path] of Object.entries(noticesIn)) {
      // The site contains the playground, which has its own notices.
      const notices = (await inFolder("tar", "-xOf", file, path)) + (file.includes("-site") ? playground : "");
      const contained = components.filter(({ properties }) => properties?.some(({ value }) => value === file));
      const names = contained.flatMap((component) => [component, ...(component.components ?? [])]).map((each) => each.name);
      assert.notDeepEqual(names, []);
      assert.deepEqual(
        names.filter((each) => !notices.includes(`# ${each}`)),
        [],
      );
    }
  });
});
