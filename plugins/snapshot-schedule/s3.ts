/** A bucket of Amazon S3, or of a server with its API, as the target. */
import { md5 } from "@noble/hashes/legacy.js";
import { AwsV4Signer } from "aws4fetch";
import { SaxesParser } from "saxes";
import { archiveBytesMax, inBlocks, piecesWrittenBy, type SnapshotTarget } from "../../core/agent/extension.ts";
import {
  AgentError,
  type AwsCredentials,
  awsCredentialSources,
  type Bytes,
  type Cancel,
  CancelSource,
  deepEqual,
  type HttpClientResponse,
  type InternalContext,
  type Millis,
  messageOf,
  piecesInTurns,
  redactUrl,
  text,
  utf8,
} from "../../core/interfaces/plugin/mod.ts";
import { sendWithRetries } from "../shared/extension.ts";
import { bucketAddress } from "./s3-address.ts";
import { describeError, errorCodeOf } from "./s3-errors.ts";
import { type Settings, throwInvalidSetting } from "./settings.ts";

type Context = Pick<InternalContext<unknown>, "runtime" | "extensions">;

const requestTimeMax: Millis = 30_000;
/** For a request that uploads or downloads a snapshot, or a part of one. */
const dataRequestTimeMax: Millis = 10 * 60_000;
/** A larger file is uploaded in parts of this size. S3 demands 5 MiB of all but the last. */
const partBytes = 5 * 1024 * 1024;
/** A page has 1,000 keys. */
const pageBytesMax = 2 * 1024 * 1024;
const pagesMax = 1000;
/** How Amazon, MinIO, Google and Cloudflare say that an object must still be retained. */
const retained = /object ?lock|\bWORM\b|retention|legal hold|active .*hold/i;
/** Errors that ask for a repetition, and can come with a status such as 200, 400 or 409. */
const transientCodes = ["InternalError", "SlowDown", "ServiceUnavailable", "RequestTimeout", "OperationAborted"];
/** How Alibaba, Huawei and Tencent refuse a bucket in the path. */
const pathStyleCodes = ["SecondLevelDomainForbidden", "VirtualHostDomainRequired", "PathStyleDomainForbidden"];
const staleCredentialCodes: readonly string[] = ["ExpiredToken", "InvalidToken", "TokenRefreshRequired", "InvalidAccessKeyId"];

interface S3Request {
  readonly method: "GET" | "HEAD" | "PUT" | "POST" | "DELETE";
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Bytes;
  readonly timeout?: Millis;
  readonly responseBytesMax?: number;
  readonly receive?: Receiver;
}

type Call = (request: S3Request, cancel: Cancel) => Promise<HttpClientResponse>;

export function s3Target(context: Context, { path, s3 }: Settings): SnapshotTarget {
  const [bucket = "", ...folders] = path.slice("s3://".length).split("/").filter(Boolean);
  const { url: base, region } = bucketAddress(bucket, s3, context.runtime.host?.env ?? {});
  const keyOf = (name: string): string => [...folders, name].join("/");
  const urlOf = (name: string): string => [base, ...[...folders, name].map(encodeURIComponent)].join("/");
  const call: Call = (request, cancel) => send(context, { ...s3, region }, request, cancel);
  return {
    async list(prefix, { signal }) {
      const names: string[] = [];
      const first = `${base}/?list-type=2&delimiter=%2F&prefix=${encodeURIComponent(keyOf(prefix))}`;
      for (let count = 0, url = first; count < pagesMax; count++) {
        const { keys, next } = parsePage((await call({ method: "GET", url }, signal)).body);
        for (const key of keys) if (key.startsWith(keyOf(prefix))) names.push(key.slice(keyOf("").length));
        if (next === undefined) return names;
        url = `${first}&${next}`;
      }
      throw new AgentError("too-large", { message: `the list of ${path} has more than ${pagesMax} pages` });
    },
    write: (name, content, { signal }) =>
      upload({ context, call, url: urlOf(name), encryption: encryptionHeaders(s3) }, content, signal),
    read: (name, { signal }) =>
      piecesWrittenBy((receive) =>
        call(
          { method: "GET", url: urlOf(name), timeout: dataRequestTimeMax, responseBytesMax: archiveBytesMax, receive },
          signal,
        ),
      ),
    remove: async (name, { signal }) => void (await call({ method: "DELETE", url: urlOf(name) }, signal)),
  };
}

interface Upload {
  readonly context: Context;
  readonly call: Call;
  readonly url: string;
  readonly encryption: Readonly<Record<string, string>>;
}

/** Holds one part at a time. The object appears only after `content` has ended without an error. */
async function upload(target: Upload, content: AsyncIterable<Bytes>, cancel: Cancel): Promise<void> {
  const { context, call, url, encryption } = target;
  const withBody = async (method: "PUT" | "POST", to: string, body: Bytes, more = {}) =>
    call(
      { method, url: to, headers: { ...(await checksumHeaders(context, body)), ...more }, body, timeout: dataRequestTimeMax },
      cancel,
    );
  let uploadUrl: string | undefined;
  let parts = "";
  let count = 0;
  let length = 0;
  try {
    for await (const part of inBlocks(content, partBytes)) {
      if (uploadUrl === undefined && part.length < partBytes) return void (await withBody("PUT", url, part, encryption));
      if (uploadUrl === undefined) {
        const begun = await call({ method: "POST", url: `${url}?uploads=`, headers: encryption }, cancel);
        const [id = ""] = parseXml(begun.body, "InitiateMultipartUploadResult")("UploadId");
        uploadUrl = `${url}?uploadId=${encodeURIComponent(id)}`;
      }
      const { headers } = await withBody("PUT", `${uploadUrl}&partNumber=${++count}`, part);
      length += part.length;
      const tag = (headers["etag"] ?? "").replace(/[<&]/g, (character) => `&#${character.charCodeAt(0)};`);
      parts += `<Part><PartNumber>${count}</PartNumber><ETag>${tag}</ETag></Part>`;
    }
    if (uploadUrl === undefined) return;
    const list = utf8(`<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`);
    try {
      parseXml((await withBody("POST", uploadUrl, list)).body, "CompleteMultipartUploadResult");
    } catch (error) {
      // If only the response was lost, the repeated request finds no upload, but the object exists.
      const stored = await call({ method: "HEAD", url }, cancel).catch(() => undefined);
      if (stored?.headers["content-length"] !== String(length)) throw error;
    }
  } catch (error) {
    if (uploadUrl === undefined) throw error;
    // The parts would cost money for ever, so they are removed even after a cancellation.
    await call({ method: "DELETE", url: uploadUrl }, new CancelSource()).catch((cause: unknown) => {
      const message = `${messageOf(error)}. Its uploaded parts were not removed: ${messageOf(cause)}`;
      throw new AgentError("storage-failed", { message, cause });
    });
    throw error;
  }
}

/**
 * A bucket with Object Lock demands a checksum, and Content-MD5 is the one that all servers know.
 * The SHA-256 makes the signature cover the content, which a bucket's policy can demand.
 */
async function checksumHeaders({ runtime }: Context, body: Bytes): Promise<Record<string, string>> {
  const hashes = { md5: md5.create(), sha256: runtime.crypto.sha256() };
  for await (const piece of piecesInTurns(runtime.clock, [body])) {
    hashes.md5.update(piece);
    hashes.sha256.update(piece);
  }
  return { "content-md5": hashes.md5.digest().toBase64(), "x-amz-content-sha256": hashes.sha256.digest().toHex() };
}

function encryptionHeaders({ server_side_encryption, enable_kms, kms_key }: Settings["s3"]): Record<string, string> {
  const header = "x-amz-server-side-encryption";
  if (enable_kms) return { [header]: "aws:kms", ...(kms_key !== undefined && { [`${header}-aws-kms-key-id`]: kms_key }) };
  return server_side_encryption ? { [header]: "AES256" } : {};
}

/** Follows no redirect, which would take the snapshot to another host. */
async function send(context: Context, s3: Settings["s3"] & { region: string }, request: S3Request, cancel: Cancel) {
  const { httpClient, clock } = context.runtime;
  if (httpClient === undefined) throwInvalidSetting(".path", "needs an HTTP client, which this runtime does not have");
  const { method, url } = request;
  const secrets: string[] = [];
  const nextReceiver = request.receive && receiversWithoutRepetition(request.receive);

  // Each attempt is signed anew, because a signature expires after 15 minutes.
  const attempt = async (credentials: AwsCredentials): Promise<HttpClientResponse> => {
    secrets.push(credentials.accessKeyId, credentials.secretAccessKey, credentials.sessionToken ?? "");
    const datetime = new Date(clock.wall()).toISOString().replace(/[-:]|\.\d+/g, "");
    const scope = { service: "s3", region: s3.region, datetime };
    const signed = await new AwsV4Signer({ method, url, headers: request.headers ?? {}, ...credentials, ...scope }).sign();
    const headers = Object.fromEntries(signed.headers);
    secrets.push(headers["authorization"]?.split("Signature=")[1] ?? "");
    return httpClient.request({
      timeout: requestTimeMax,
      responseBytesMax: pageBytesMax,
      ...request,
      ...(nextReceiver && { receive: nextReceiver() }),
      headers,
      cancel,
    });
  };
  const isTransient = ({ body }: HttpClientResponse): boolean => transientCodes.includes(errorCodeOf(body) ?? "");
  const sendAs = (credentials: AwsCredentials): Promise<HttpClientResponse> =>
    sendWithRetries(context.runtime, () => attempt(credentials), { cancel, isTransient });

  const cached = await credentialsOf(context, s3, cancel);
  let response = await sendAs(cached);
  if (refusesCredentials(method, response)) {
    const renewed = await credentialsOf(context, s3, cancel, cached);
    if (!deepEqual(renewed, cached)) response = await sendAs(renewed);
  }

  const requestLine = `${method} ${redactUrl(url)}`;
  const code = errorCodeOf(response.body);
  // S3 sends the status 200 before it joins the parts of an upload, and may then report an error.
  if (response.status >= 200 && response.status <= 299 && code === undefined) {
    if (!response.truncated) return response;
    throw new AgentError("storage-failed", { message: `${requestLine}: the response is too long` });
  }
  // An earlier attempt may have succeeded, although its response was lost.
  if (method === "DELETE" && (code === "NoSuchKey" || code === "NoSuchUpload")) return response;

  const reason = describeError(response.body, secrets);
  const advice = pathStyleCodes.includes(code ?? "") ? " (set snapshot_schedule.s3.force_path_style = false)" : "";
  const isRetained = method === "DELETE" && response.status < 500 && retained.test(reason);
  throw new AgentError(isRetained ? "rejected" : "storage-failed", {
    message: `${requestLine}: status ${response.status} ${reason}${advice}`.trim(),
  });
}

type Receiver = (piece: Bytes) => Promise<void>;

/** Returns a factory for each attempt's receiver, which skips what earlier attempts delivered. */
function receiversWithoutRepetition(receive: Receiver): () => Receiver {
  let delivered = 0;
  return () => {
    let position = 0;
    return async (piece) => {
      const fresh = piece.subarray(delivered - position);
      position += piece.length;
      delivered += fresh.length;
      if (fresh.length > 0) await receive(fresh);
    };
  };
}

function refusesCredentials(method: S3Request["method"], { body }: HttpClientResponse): boolean {
  const code = errorCodeOf(body) ?? "";
  // A revoked session gets AccessDenied, but so does each deletion of an object that is retained.
  return code === "AccessDenied" ? method !== "DELETE" : staleCredentialCodes.includes(code);
}

async function credentialsOf(
  { extensions }: Context,
  s3: Settings["s3"] & { region: string },
  cancel: Cancel,
  refused?: AwsCredentials,
) {
  const { access_key_id: accessKeyId, secret_access_key: secretAccessKey, session_token: sessionToken } = s3;
  if (accessKeyId !== undefined && secretAccessKey !== undefined)
    return { accessKeyId, secretAccessKey, ...(sessionToken !== undefined && { sessionToken }) };
  const [find] = extensions(awsCredentialSources);
  return (
    find?.(s3.region, cancel, refused) ??
    throwInvalidSetting(".s3", 'needs access_key_id and secret_access_key without the plugin "auto-join"')
  );
}

/** `next` is the query parameter for the next page. A page before the last one may be empty. */
function parsePage(xml: Bytes): { keys: readonly string[]; next: string | undefined } {
  const textsOf = parseXml(xml, "ListBucketResult");
  const keys = textsOf("Key");
  const [token] = textsOf("NextContinuationToken");
  if (token) return { keys, next: `continuation-token=${encodeURIComponent(token)}` };

  // A server without ListObjectsV2, such as an older Ceph, responds in the form of version 1.
  const marker = textsOf("IsTruncated")[0] === "true" ? textsOf("NextMarker")[0] || keys.at(-1) : undefined;
  return { keys, next: marker && `marker=${encodeURIComponent(marker)}` };
}

/** Returns a function that gives the texts of all elements with a name. Throws for another root. */
function parseXml(xml: Bytes, expectedRoot: keyof typeof responseNames): (name: string) => readonly string[] {
  const parser = new SaxesParser();
  const elements: { readonly name: string; readonly content: string }[] = [];
  let content = "";
  let root = "";
  parser.on("opentag", ({ name }) => {
    root ||= name;
    content = "";
  });
  parser.on("text", (piece) => {
    content += piece;
  });
  parser.on("closetag", ({ name }) => elements.push({ name, content }));
  try {
    // Blanks keep the connection alive while S3 joins the parts of an upload.
    parser.write(text(xml).trimStart()).close();
  } catch {
    root = "";
  }
  if (root === expectedRoot) return (name) => elements.filter((each) => each.name === name).map((each) => each.content);
  throw new AgentError("storage-failed", {
    message: `the response is not ${responseNames[expectedRoot]}. Check snapshot_schedule.s3.endpoint`,
  });
}

const responseNames = {
  ListBucketResult: "a bucket listing",
  InitiateMultipartUploadResult: "the start of a multipart upload",
  CompleteMultipartUploadResult: "the confirmation of a multipart upload",
} as const;
