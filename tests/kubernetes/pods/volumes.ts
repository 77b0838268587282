/** The volumes of a Pod, with the owners, modes and symbolic links that a kubelet gives them. */
import { execFileSync } from "node:child_process";
import { chmodSync, chownSync, mkdirSync, renameSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { notFound, type PodContext, readField, readKeys } from "./environment.ts";
import type { KeySelection, Projection, Volume } from "./objects.ts";

interface File {
  readonly path: string;
  readonly content: Buffer | string;
  readonly mode?: number;
  readonly owner?: number;
}

export class PodVolume {
  path: string;
  readonly isReadOnly: boolean;
  readonly #context: PodContext;
  readonly #volume: Volume;
  readonly #tokens = new Map<string, string>();
  #files: readonly File[] = [];
  #version = 0;

  constructor(context: PodContext, volume: Volume) {
    this.#context = context;
    this.#volume = volume;
    this.path = join(context.folder, "volumes", volume.name);
    this.isReadOnly = volume.persistentVolumeClaim ? volume.persistentVolumeClaim.readOnly === true : !volume.emptyDir;
  }

  /** Precedes {@link update}. The tokens are not renewed. */
  async requestTokens(): Promise<void> {
    const { metadata, spec } = this.#context.pod;
    const boundObjectRef = { apiVersion: "v1", kind: "Pod", name: metadata.name, uid: metadata.uid };
    const url = `/api/v1/namespaces/${metadata.namespace}/serviceaccounts/${spec.serviceAccountName}/token`;
    for (const { path, audience, expirationSeconds } of this.#volume.projected?.sources.flatMap(
      (source) => source.serviceAccountToken ?? [],
    ) ?? []) {
      const request = { spec: { audiences: audience ? [audience] : [], expirationSeconds, boundObjectRef } };
      const result = await this.#context.informer.write<{ status: { token: string } }>("POST", url, request);
      if (result !== undefined) this.#tokens.set(path, result.status.token);
    }
  }

  /** Prepares the folder, or brings its files up to date. Throws {@link notFound}. */
  update(): void {
    const { informer, pod, clusterFolder } = this.#context;
    const { persistentVolumeClaim: claim, projected } = this.#volume;
    const files = (projected?.sources ?? [this.#volume]).flatMap((source) => this.#filesOf(source));
    if (this.#version > 0 && isDeepStrictEqual(files, this.#files)) return;
    if (claim !== undefined) {
      const bound = informer.get("persistentvolumeclaims", { name: claim.claimName, namespace: pod.metadata.namespace });
      if (bound?.spec.volumeName === undefined) throw notFound(`volume of ${claim.claimName}`);
      this.path = join(clusterFolder, bound.spec.volumeName);
    } else {
      mkdirSync(this.path, { recursive: true });
      chmodSync(this.path, 0o777);
    }
    this.#version++;
    if (claim?.readOnly) return;
    if (this.isReadOnly) this.#replaceFiles(files);
    else if (
      pod.spec.securityContext.fsGroupChangePolicy !== "OnRootMismatch" ||
      statSync(this.path).gid !== pod.spec.securityContext.fsGroup
    )
      this.#giveToGroup(this.path);
  }

  #filesOf({ secret, configMap, downwardAPI, serviceAccountToken }: Projection): File[] {
    if (secret) return this.#selectKeys("secrets", secret);
    if (configMap) return this.#selectKeys("configmaps", configMap);
    if (downwardAPI)
      return downwardAPI.items.map((item) => ({ ...item, content: readField(this.#context, item.fieldRef.fieldPath) }));
    if (!serviceAccountToken) return [];
    const { path } = serviceAccountToken;
    const content = this.#tokens.get(path);
    if (content === undefined) throw notFound("service account");
    const { runAsUser, fsGroup } = this.#context.pod.spec.securityContext;
    return [{ path, content, ...((runAsUser ?? fsGroup) === undefined ? {} : { mode: 0o600, owner: runAsUser ?? 0 }) }];
  }

  #selectKeys(resource: "secrets" | "configmaps", { secretName, name = secretName, items, optional }: KeySelection): File[] {
    const values = readKeys(this.#context, resource, name);
    if (values === undefined && !optional) throw notFound(`${resource}/${name}`);
    return (items ?? [...(values?.keys() ?? [])].map((key) => ({ key, path: key }))).flatMap((item) => {
      const content = values?.get(item.key);
      if (content === undefined && !optional) throw notFound(`key ${item.key} of ${resource}/${name}`);
      return content === undefined ? [] : { ...item, content };
    });
  }

  /** Each name is a link into "..data", itself a link, so that all files change at once. */
  #replaceFiles(files: readonly File[]): void {
    const { projected, secret, configMap, downwardAPI } = this.#volume;
    const { defaultMode = 0o644 } = projected ?? secret ?? configMap ?? downwardAPI ?? {};
    const folder = join(this.path, `..${this.#version}`);
    mkdirSync(folder);
    for (const { path, content, mode = defaultMode, owner = 0 } of files) {
      const file = join(folder, path);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, content);
      chmodSync(file, mode);
      chownSync(file, owner, 0);
    }
    this.#giveToGroup(folder);
    symlinkSync(basename(folder), join(this.path, "..data_tmp"));
    renameSync(join(this.path, "..data_tmp"), join(this.path, "..data"));
    const namesOf = (list: readonly File[]) => new Set(list.map(({ path }) => path.replace(/\/.*/, "")));
    const before = namesOf(this.#files);
    const after = namesOf(files);
    for (const name of after) if (!before.has(name)) symlinkSync(`..data/${name}`, join(this.path, name));
    for (const name of before) if (!after.has(name)) rmSync(join(this.path, name));
    this.#files = files;
  }

  #giveToGroup(folder: string): void {
    const { fsGroup } = this.#context.pod.spec.securityContext;
    if (fsGroup === undefined) return;
    execFileSync("chgrp", ["-hR", String(fsGroup), folder]);
    execFileSync("chmod", ["-R", this.isReadOnly ? "ug+r" : "ug+rw", folder]);
    execFileSync("find", [folder, "-type", "d", "-exec", "chmod", "ug+x,g+s", "{}", "+"]);
  }
}
