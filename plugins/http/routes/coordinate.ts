/** /v1/coordinate/: the network coordinates of nodes, which model round-trip times. */

import { emptyBytes } from "../../../core/base/bytes.ts";
import { rejected } from "../../../core/base/errors/errors.ts";
import type { Coordinate } from "../../../core/base/types/coordinate.ts";
import { jsonArray, jsonObject, jsonString } from "../../../core/formats/go/json-write.ts";
import { jsonReader } from "../../../core/formats/schema/read.ts";
import type { CoordinateEntry } from "../../../core/state/catalog/model/queries.ts";
import { coordinateEntryShape } from "../../../core/state/catalog/model/record-tables.ts";
import { coordinateUpdateGoType, readBody } from "../bodies.ts";
import { type ApiContext, serveShared } from "../context.ts";
import { isPretty, parseWriteOptions, readParameters } from "../query.ts";
import { emptyReply, HttpError, jsonBody, jsonReply } from "../reply.ts";
import type { HttpReply, HttpRequest, Method, Route } from "../route.ts";
import { coordinateEntryJson } from "../shapes.ts";
import { buildRenderedReply, renderListReply, withoutIndexHeaders } from "../shared.ts";

export function coordinateRoutes(context: ApiContext): readonly Route[] {
  const route = (method: Method, path: string, handle: Route["handle"]): Route => ({
    path,
    methods: [method],
    handle(request) {
      if (context.agent.config.disableCoordinates) throw new HttpError(401, "Coordinate support disabled");
      return handle(request);
    },
  });
  return [
    { ...route("GET", "/v1/coordinate/datacenters", (request) => datacenters(context, request)), needs: "open" },
    route("GET", "/v1/coordinate/nodes", (request) => entries(context, request, undefined)),
    route("GET", "/v1/coordinate/node/", (request) => entries(context, request, request.rest)),
    { ...route("PUT", "/v1/coordinate/update", (request) => update(context, request)), body: coordinateUpdateGoType },
  ];
}

/** Lists the servers of each datacenter in the WAN pool, with their coordinates. */
async function datacenters(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { agent } = context;
  const maps = await agent.cluster.datacenterMaps();
  const json = jsonArray(maps, ({ datacenter, areaId, coordinates }) => {
    const entries = jsonArray(coordinates, ({ node, coordinate }) => coordinateEntryJson({ node, segment: "", coordinate }));
    return jsonObject({ Datacenter: jsonString(datacenter), AreaID: jsonString(areaId), Coordinates: entries });
  });
  return jsonReply(json, isPretty(request, agent));
}

function entries(context: ApiContext, request: HttpRequest, node: string | undefined): Promise<HttpReply> {
  const parameters = readParameters(request, context.agent);
  const segment = request.query.get("segment");
  const inSegment = (found: readonly CoordinateEntry[]): readonly CoordinateEntry[] =>
    request.query.has("segment") ? found.filter((entry) => entry.segment === segment) : found;
  function* shownOf(items: Iterable<CoordinateEntry | undefined>): Iterable<CoordinateEntry | undefined> {
    for (const entry of items) yield entry && inSegment([entry])[0];
  }
  const layout = request.query.has("segment") ? `segment ${segment}` : "";
  const commonOptions = { parameters, layout, showConsistency: false, errorsCarryIndex: true } as const;
  if (node === undefined) {
    return serveShared<"coordinates">(context, request, {
      ...commonOptions,
      query: { kind: "coordinates" },
      render: (found, meta, pretty) =>
        buildRenderedReply(200, jsonBody(jsonArray(inSegment(found), coordinateEntryJson), pretty), meta, undefined),
      renderLong: (items, meta, pretty) =>
        renderListReply(shownOf(items), meta, { write: coordinateEntryJson }, { pretty, consistency: undefined }),
    });
  }
  return serveShared<"coordinate">(context, request, {
    ...commonOptions,
    query: { kind: "coordinate", node },
    render(found, meta, pretty) {
      const shown = inSegment(found);
      return shown.length === 0
        ? withoutIndexHeaders(buildRenderedReply(404, emptyBytes, meta, undefined, []))
        : buildRenderedReply(200, jsonBody(jsonArray(shown, coordinateEntryJson), pretty), meta, undefined);
    },
  });
}

/** The number of dimensions in Consul's `coordinate.DefaultConfig`. */
const dimensions = 8;

const readEntry = jsonReader(coordinateEntryShape);

async function update(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const body = await readBody(request, coordinateUpdateGoType, { unknownFields: "refuse" });
  const { agent } = context;
  const entry = readEntry(body);
  const where = parseWriteOptions(request, agent);
  // Servers of other datacenters check the coordinate themselves.
  if (agent.config.server && where.datacenter === undefined) refuseOdd(entry.coordinate);
  const result = await agent.store.write({ kind: "coordinates", updates: [entry] }, where);
  if (result.kind === "rejected") throw rejected(result.message);
  return emptyReply();
}

function refuseOdd({ vec, error, adjustment, height }: Coordinate): void {
  if (vec.length !== dimensions) throw rejected("incompatible coordinate");
  if (![...vec, error, adjustment, height].every(Number.isFinite)) throw rejected("invalid coordinate");
}
