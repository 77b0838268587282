// Builds the Debian package and the tarball for servers, and prints their paths. Both have the same
// files: the package below /usr, the tarball for /usr/local. scripts/server-package has the usage.
// These files come from deploy/server:
//
//   sysusers.conf                     the user of the unit
//   consul.hcl  consul.env            the first configuration, which upgrades leave alone
//   completion/                       one file for each shell
//   check-requirements.sh             refuses a machine on which the executable cannot run
//   set-up.sh                         the last step of both installations
//   debian/                           only in the package
//   install  uninstall                only in the tarball
//
// The rest of `deploy` adds the systemd unit, the alerts and the dashboard, and to the tarball the
// Dockerfile with its entry point.
//
// In these files, @NAME@ stands for a value that is filled in here.
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { debianVersion } from "../gates/version.mjs";
import { root, run } from "../setup/process.mjs";
import { documentFiles } from "./documents.mjs";
import { executableCopyright } from "./licences.mjs";

const serverFiles = join(root, "deploy/server");
const work = join(root, `.build/server-${process.pid}`);
const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const seconds = Number(process.env.SOURCE_DATE_EPOCH ?? Math.floor(Date.now() / 1000));

/** Debian's names for the CPU architectures, by their numbers in the header of an ELF file. */
const architectures = { 62: "amd64", 183: "arm64" };

const deploy = join(root, "deploy");
const source = (path, values) =>
  readFileSync(resolve(serverFiles, path), "utf8").replace(/@([A-Z_]+)@/g, (_, key) => values[key]);

function write(path, content, mode = 0o644) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode });
}

function readExecutable(path) {
  const executable = readFileSync(path);
  const architecture = executable.toString("latin1", 1, 4) === "ELF" && architectures[executable.readUInt16LE(18)];
  if (!architecture) throw new Error(`${path} is no executable for Linux on x64 or arm64; scripts/executable builds one`);
  // The name of the dynamic loader follows the headers.
  if (executable.subarray(0, 4096).includes("/ld-musl-"))
    throw new Error(`${path} needs musl, but the packages are for glibc; choose a target without "-musl"`);
  return { executable, architecture };
}

async function manual() {
  const outfile = join(work, "manual.mjs");
  await build({
    entryPoints: ["plugins/cli/manual.ts"],
    absWorkingDir: root,
    outfile,
    bundle: true,
    format: "esm",
    platform: "node",
    packages: "external",
  });
  const { manualPages } = await import(pathToFileURL(outfile).href);
  return manualPages(new Date(seconds * 1000).toISOString().slice(0, 10));
}

/** Writes the files of both packages: the configuration below `top`, the rest below `usr`. */
function layOut({ executable, pages, copyright }, { top, usr, prefix, zshFolder }) {
  write(`${top}/etc/consul.d/consul.hcl`, source("consul.hcl"));
  write(`${top}/etc/default/consul`, source("consul.env"), 0o600);
  write(`${usr}/bin/consul`, executable, 0o755);
  write(`${usr}/lib/systemd/system/consul.service`, source(`${deploy}/systemd/consul.service`, { PREFIX: prefix }));
  write(`${usr}/lib/sysusers.d/consul.conf`, source("sysusers.conf"));
  write(`${usr}/share/bash-completion/completions/consul`, source("completion/bash"));
  write(`${usr}/share/zsh/${zshFolder}/_consul`, source("completion/zsh"));
  write(`${usr}/share/fish/vendor_completions.d/consul.fish`, source("completion/fish"));
  for (const [name, page] of pages) write(`${usr}/share/man/man1/${name}.1.gz`, gzipSync(page, { level: 9 }));
  write(`${usr}/share/proconsul/check-requirements.sh`, source("check-requirements.sh"), 0o755);
  for (const name of readdirSync(`${deploy}/monitoring`))
    write(`${usr}/share/proconsul/monitoring/${name}`, source(`${deploy}/monitoring/${name}`));
  for (const file of documentFiles()) write(`${usr}/share/doc/proconsul/${file}`, readFileSync(file));
  write(`${usr}/share/doc/proconsul/copyright`, copyright);
}

function debianPackage(content, { folder, revision, uncompressed }) {
  const top = join(work, "debian");
  layOut(content, { top, usr: `${top}/usr`, prefix: "/usr", zshFolder: "vendor-completions" });
  const values = {
    VERSION: `${debianVersion(version)}-${revision}`,
    ARCHITECTURE: content.architecture,
    MAINTAINER: `${process.env.DEBFULLNAME ?? "Proconsul's maintainers"} <${process.env.DEBEMAIL ?? "root@localhost"}>`,
    KIBIBYTES: Number.parseInt(run("du", ["-sk", "--apparent-size", top]), 10),
    SET_UP: source("set-up.sh"),
  };
  for (const name of readdirSync(join(serverFiles, "debian"))) {
    const text = source(`debian/${name}`, values);
    write(`${top}/DEBIAN/${name}`, text, text.startsWith("#!") ? 0o755 : 0o644);
  }
  const file = join(folder, `proconsul_${values.VERSION}_${content.architecture}.deb`);
  run("dpkg-deb", ["--root-owner-group", uncompressed ? "-Znone" : "-Zgzip", "--build", top, file]);
  return file;
}

function tarball(content, { folder, uncompressed }) {
  const top = join(work, `proconsul-${version}`);
  const values = { PREFIX: "/usr/local", SET_UP: source("set-up.sh") };
  layOut(content, { top, usr: top, prefix: values.PREFIX, zshFolder: "site-functions" });
  for (const name of ["install", "uninstall"]) write(`${top}/${name}`, source(name, values), 0o755);
  write(`${top}/docker-entrypoint.sh`, source(`${deploy}/docker/docker-entrypoint.sh`), 0o755);
  write(`${top}/Dockerfile`, source(`${deploy}/docker/Dockerfile`));
  const file = join(folder, `proconsul-${version}-linux-${content.architecture}.tar${uncompressed ? "" : ".gz"}`);
  run("tar", ["--sort=name", "--owner=root:0", "--group=root:0", `--mtime=@${seconds}`, "-caf", file, basename(top)], {
    cwd: work,
  });
  return file;
}

try {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { executable: { type: "string" }, revision: { type: "string", default: "1" }, uncompressed: { type: "boolean" } },
  });
  const options = { ...values, folder: resolve(positionals[0] ?? ".") };
  const program = readExecutable(values.executable ?? run(join(root, "scripts/executable"), ["bun"]).trim());
  process.chdir(root);
  process.umask(0o022);
  mkdirSync(options.folder, { recursive: true });
  const content = { ...program, pages: await manual(), copyright: executableCopyright(program.executable) };
  // The tarball comes first, so that a system without dpkg still gets it.
  console.log(tarball(content, options));
  console.log(debianPackage(content, options));
} catch (error) {
  console.error(`server-package: ${error.message}`);
  process.exitCode = 1;
} finally {
  rmSync(work, { recursive: true, force: true });
}
