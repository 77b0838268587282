/**
 * /v1/snapshot: saves the whole state as an archive, and restores it.
 *
 * An archive is kept in memory only in its compressed form. Its content is streamed in both
 * directions. So an archive takes at most `archiveBytesMax` of memory, and only one is received at
 * a time.
 */
import { permissionsTo } from "../../../core/acl/operations.ts";
import { requirePermissions } from "../../../core/api/admit.ts";
import type { WriteOptions } from "../../../core/api/store.ts";
import { archiveBytesMax } from "../../../core/archive/format.ts";
import type { SnapshotApi } from "../../../core/api/archive.ts";
import { type Bytes, concat } from "../../../core/types/bytes.ts";
import { type Cancel, cancelledError } from "../../../core/types/cancel.ts";
import { AgentError } from "../../../core/types/errors.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { parseWriteOptions } from "../query.ts";
import { emptyReply } from "../reply.ts";
import { metaHeaders } from "../shared.ts";
import { notSupported } from "./unsupported.ts";

export function snapshotRoutes(context: ApiContext): readonly Route[] {
  let receiving = false;
  return [
    {
      path: "/v1/snapshot",
      methods: ["GET", "PUT"],
      async handle(request) {
        const { agent } = context;
        const where = parseWriteOptions(request, agent);
        if (agent.snapshots === undefined) throw notSupported("/v1/snapshot in a runtime without compression");
        if (request.method === "GET") return save(agent.snapshots, request, where);
        // An unauthorized caller must neither fill the memory nor keep others from restoring.
        await requirePermissions(agent.acl, where.token, permissionsTo.archive);
        if (receiving) throw new AgentError("rate-limited", { message: "Cannot restore a snapshot: another is being restored" });
        receiving = true;
        try {
          return await restore(agent.snapshots, request, where);
        } finally {
          receiving = false;
        }
      },
    },
  ];
}

async function save(snapshots: SnapshotApi, request: HttpRequest, where: WriteOptions): Promise<HttpReply> {
  const saved = await snapshots.save({ stale: request.query.has("stale"), ...where });
  try {
    const body = await whole(saved.content, request.cancel);
    return { status: 200, headers: ["Content-Type", "application/x-gzip", ...metaHeaders(saved.meta)], body };
  } finally {
    saved.release();
  }
}

async function restore(snapshots: SnapshotApi, request: HttpRequest, where: WriteOptions): Promise<HttpReply> {
  await snapshots.restore(await request.body(archiveBytesMax), {
    ...where,
    partial: request.query.has("partial"),
  });
  return emptyReply();
}

/** Collects the compressed archive. The uncompressed content is never in memory as a whole. */
async function whole(content: AsyncIterable<Bytes>, cancel: Cancel): Promise<Bytes> {
  const parts: Bytes[] = [];
  let length = 0;
  for await (const part of content) {
    if (cancel.aborted) throw cancelledError();
    length += part.length;
    if (length > archiveBytesMax)
      throw new AgentError("too-large", { message: `Cannot make the archive: it exceeds ${archiveBytesMax} bytes` });
    parts.push(part);
  }
  return concat(parts);
}
