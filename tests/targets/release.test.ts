/** scripts/release, for one target with packages for servers and one without. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { proconsulVersion } from "../../core/version.ts";
import { kubernetesProgram, missingControlPlane } from "../kubernetes/control-plane.ts";
import { assert, describe, it } from "../support/harness.ts";
import { root, run, temporaryFolder } from "../support/program.ts";

describe("scripts/release", { skip: missingControlPlane() }, () => {
  it("scripts/release builds all artifacts with checksums and rejects a non-empty output directory", async () => {
    const folder = temporaryFolder();
    const release = () => run(join(root, "scripts/release"), ["--target=linux-x64", "--target=darwin-arm64", folder]);
    const built = await release();
    assert.equal(built.code, 0, built.stderr);
    const name = `proconsul-${proconsulVersion}`;
    const files = [
      ...["-chart.tgz", "-darwin-arm64.tar.gz", "-linux-amd64.tar.gz", "-playground.html", "-site.tar.gz", ".tgz"].map(
        (end) => name + end,
      ),
      `proconsul_${proconsulVersion.replace("-", "~")}-1_amd64.deb`,
    ];
    assert.deepEqual(readdirSync(folder).sort(), ["SHA256SUMS", ...files]);
    const guide = readFileSync(join(root, "docs/guides/installing.md"), "utf8");
    assert.deepEqual(
      files.filter((file) => !guide.includes(`\`${file}\``)),
      [`${name}-playground.html`, `${name}-site.tar.gz`],
    );
    const inFolder = async (command: string, ...args: string[]) => (await run(command, args, { cwd: folder })).stdout;
    assert.equal(await inFolder("sha256sum", "--check", "SHA256SUMS"), files.map((file) => `${file}: OK\n`).join(""));
    assert.match(await inFolder("tar", "-tf", `${name}-darwin-arm64.tar.gz`), /\/bin\/consul\n.*\/copyright\n/);
    assert.match(await inFolder("tar", "-tf", `${name}-site.tar.gz`), /-site\/index\.html\n/);
    const rendered = await inFolder(kubernetesProgram("helm"), "template", `${name}-chart.tgz`, "--set=prometheus.enabled=true");
    assert.ok(rendered.includes(`image: "proconsul:${proconsulVersion}"`) && rendered.includes("alert: ConsulNoLeader"));

    const sums = readFileSync(join(folder, "SHA256SUMS"), "utf8");
    assert.match((await release()).stderr, /is not empty/);
    assert.equal(readFileSync(join(folder, "SHA256SUMS"), "utf8"), sums);
  });
});
