/** /v1/discovery-chain/: the compiled chain of a service. A POST carries overrides. */
import {
  type ChainOverrides,
  chainShape,
  decodeStruct,
  jsonBodyLimits,
  overridesShape,
  parseJson,
  stringifyByShape,
} from "../../../core/agent/internal.ts";
import { messageOf, text } from "../../../core/plugin/mod.ts";
import {
  type ApiContext,
  buildRenderedReply,
  HttpError,
  type HttpReply,
  type HttpRequest,
  jsonBody,
  type Route,
  readParameters,
  refuseNamespace,
  requirePathSuffix,
  serveShared,
} from "../../http/internal.ts";

/** The overrides become part of the key of a shared read. */
const overridesBytesMax = 4096;
const meshGatewayModes: ReadonlySet<string | undefined> = new Set([undefined, "none", "local", "remote"]);

export function discoveryChainRoutes(context: ApiContext): readonly Route[] {
  return [
    { path: "/v1/discovery-chain/", methods: ["GET", "POST"], needs: "store", handle: (request) => chain(context, request) },
  ];
}

async function chain(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const parameters = readParameters(request, context.agent);
  const service = requirePathSuffix(request, "Bad request: Missing chain name");
  refuseNamespace(request);
  const overrides = request.method === "POST" ? parseOverrides(text(await request.body(overridesBytesMax))) : {};
  if (!meshGatewayModes.has(overrides.OverrideMeshGateway?.Mode))
    throw new HttpError(400, "Invalid OverrideMeshGateway.Mode parameter");
  const datacenter = parameters.options.datacenter ?? context.agent.config.datacenter;
  return serveShared<"discoveryChain">(context, request, {
    query: { kind: "discoveryChain", service, compileIn: request.query.get("compile-dc") || datacenter, overrides },
    parameters,
    showConsistency: true,
    errorsCarryIndex: true,
    cacheable: true,
    render: (result, meta, pretty, consistency) =>
      buildRenderedReply(200, jsonBody(`{"Chain":${stringifyByShape(chainShape, result)}}`, pretty), meta, consistency),
  });
}

function parseOverrides(body: string): ChainOverrides {
  try {
    return decodeStruct(overridesShape, parseJson(body, { extent: "first", limits: jsonBodyLimits }), "agent");
  } catch (error) {
    throw new HttpError(400, `Bad request: Request decoding failed: ${messageOf(error)}`);
  }
}
