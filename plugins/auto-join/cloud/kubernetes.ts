/**
 * Lists and watches objects of Kubernetes, for `provider=k8s` and for other plugins.
 *
 * No tenant's object may make a collection unreadable. So a page that exceeds a limit is read again
 * in smaller ones, and a single object is parsed at once: etcd bounds it, by default to 1.5 MiB.
 */
import {
  type Bytes,
  concat,
  hasErrorCode,
  type Json,
  type KubernetesClient,
  type KubernetesCollection,
  type Millis,
  piecesInTurns,
} from "../../../core/plugin/mod.ts";
import { badResponseError, type FetchContext, fetchBytes, type ProviderRequest, parseResponse } from "../request.ts";
import { collectFromPages, type FormFields, fetchPage, type Page, urlOf } from "./cloud.ts";
import { jsonValueAtPath, textAt } from "./fields.ts";
import { apiServerRequest } from "./kubeconfig.ts";

const objectsPerPageMax = 100;
const listPagesMax = 10_000;
/**
 * The server closes each watch after this time, so a watch that lasts longer has a dead connection.
 */
const watchSeconds = 30;
const watchTimeout: Millis = 40_000;
const watchBytesMax = 64 * 1024 * 1024;
const newline = 0x0a;

export function kubernetesClient(caller: FetchContext, collection: KubernetesCollection): KubernetesClient {
  const fieldSelector = collection.excludedNamespaces?.map((name) => `metadata.namespace!=${name}`).join() || undefined;
  return {
    async list(visit) {
      const request = await collectionRequest(caller, collection);
      let version: string | undefined;
      const read = pageReader(caller, request, { fieldSelector }, (page) => {
        version = versionOf(page);
      });
      const pick = (object: Json) => {
        visit(object);
        return [];
      };
      await collectFromPages(caller, read, pick, listPagesMax);
      if (version === undefined) throw badResponseError(request, "the list has no resourceVersion");
      return version;
    },
    async watch(from, visit) {
      const request = await collectionRequest(caller, collection);
      let version = from;
      const receive = lineReader(caller, async (line) => {
        const event = await parseResponse(caller, { ...request, isParsedAtOnce: true }, line);
        const type = textAt(event, "type");
        const object = jsonValueAtPath(event, "object") ?? null;
        const reached = versionOf(object);
        if (type === "ERROR" || reached === undefined)
          throw badResponseError(request, textAt(object, "message") ?? "an event has no resourceVersion");
        if (type !== "BOOKMARK") visit(object, type === "DELETED");
        version = reached;
      });
      const query = { watch: "true", resourceVersion: from, allowWatchBookmarks: "true", timeoutSeconds: watchSeconds };
      await fetchBytes(caller, {
        ...request,
        url: urlOf(request.url, [], { ...query, fieldSelector }),
        timeout: watchTimeout,
        bytesMax: watchBytesMax,
        receive,
      }).catch((error) => {
        // Otherwise one tenant's large changes would make the caller list all namespaces again.
        if (!hasErrorCode(error, "too-large") || version === from) throw error;
      });
      return version;
    },
  };
}

/** A request with the current credentials. */
export async function collectionRequest(caller: FetchContext, collection: KubernetesCollection): Promise<ProviderRequest> {
  const { kubeconfig, apiVersion, namespace, resource } = collection;
  const server = await apiServerRequest(caller, kubeconfig);
  const api = [apiVersion.includes("/") ? "apis" : "api", ...apiVersion.split("/")];
  return { ...server, url: urlOf(server.url, [...api, ...(namespace === undefined ? [] : ["namespaces", namespace]), resource]) };
}

/** For {@link collectFromPages}. */
export function pageReader(
  caller: FetchContext,
  request: ProviderRequest,
  query: FormFields,
  onPage?: (page: Json) => void,
): (next: string | undefined) => Promise<Page> {
  let limit = objectsPerPageMax;
  return async function read(next) {
    try {
      const url = urlOf(request.url, [], { ...query, limit, continue: next });
      const page = await fetchPage(caller, { ...request, url, isParsedAtOnce: limit === 1 }, "items", (response) => {
        onPage?.(response);
        return textAt(response, "metadata", "continue");
      });
      limit = Math.min(limit + 1, objectsPerPageMax);
      return page;
    } catch (error) {
      if (!hasErrorCode(error, "too-large") || limit === 1) throw error;
      limit = Math.ceil(limit / 10);
      return read(next);
    }
  };
}

function versionOf(object: Json): string | undefined {
  return textAt(object, "metadata", "resourceVersion");
}

function lineReader({ runtime }: FetchContext, take: (line: Bytes) => Promise<void>): (received: Bytes) => Promise<void> {
  const begun: Bytes[] = [];
  return async (received) => {
    for await (let rest of piecesInTurns(runtime.clock, [received])) {
      for (let end = rest.indexOf(newline); end >= 0; end = rest.indexOf(newline)) {
        await take(concat([...begun.splice(0), rest.subarray(0, end)]));
        rest = rest.subarray(end + 1);
      }
      begun.push(new Uint8Array(rest));
    }
  };
}
