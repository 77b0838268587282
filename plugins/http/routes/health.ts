/** /v1/health/: checks, and instances of services with their checks. */

import { flattened, type JsonListEncoding } from "../../../core/formats/go/json-write.ts";
import { parseBool } from "../../../core/formats/go/numbers.ts";
import { memoizeByRow } from "../../../core/state/catalog/model/memoize-by-row.ts";
import type { QueryOf, ResultItemOf } from "../../../core/state/catalog/model/queries.ts";
import type { CheckServiceNode } from "../../../core/state/catalog/model/records.ts";
import { type ApiContext, serveShared } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { type ReadParameters, readParametersRefusingNs } from "../query.ts";
import { HttpError } from "../reply.ts";
import { checkJson, checkServiceNodeJson } from "../shapes.ts";
import { catalogHealthServeOptions, parseFilterNearAndNodeMeta, readInstanceSelection, requirePathSuffix } from "./selection.ts";
import { addressTranslationFor } from "./translate.ts";

type Kind = "nodeChecks" | "serviceChecks" | "checksInState";

export function healthRoutes(context: ApiContext): readonly Route[] {
  const { agent } = context;
  const begin = (request: HttpRequest): ReadParameters => readParametersRefusingNs(request, agent, "discovery");
  return [
    {
      path: "/v1/health/node/",
      methods: ["GET"],
      handle(request) {
        const parameters = begin(request);
        const node = requirePathSuffix(request, "Missing node name");
        const { filter } = parameters;
        return checks(context, request, parameters, { kind: "nodeChecks", node, filter });
      },
    },
    {
      path: "/v1/health/checks/",
      methods: ["GET"],
      handle(request) {
        const parameters = begin(request);
        const selection = parseFilterNearAndNodeMeta(context, request, parameters);
        const service = requirePathSuffix(request, "Missing service name");
        return checks(context, request, parameters, {
          kind: "serviceChecks",
          service,
          ...selection,
        });
      },
    },
    {
      path: "/v1/health/state/",
      methods: ["GET"],
      handle(request) {
        const parameters = begin(request);
        const selection = parseFilterNearAndNodeMeta(context, request, parameters);
        const state = requirePathSuffix(request, "Missing check state");
        return checks(context, request, parameters, {
          kind: "checksInState",
          state,
          ...selection,
        });
      },
    },
    ...(["", "connect", "ingress"] as const).map(
      (through): Route => ({
        path: through === "" ? "/v1/health/service/" : `/v1/health/${through}/`,
        methods: ["GET"],
        handle: (request) => instances(context, request, begin(request), through),
      }),
    ),
  ];
}

function checks(context: ApiContext, request: HttpRequest, parameters: ReadParameters, query: QueryOf<Kind>): Promise<HttpReply> {
  return serveShared<Kind>(context, request, {
    query,
    parameters,
    ...catalogHealthServeOptions,
    list: { write: checkJson } as JsonListEncoding<ResultItemOf<Kind>>,
  });
}

function instances(
  context: ApiContext,
  request: HttpRequest,
  parameters: ReadParameters,
  through: "" | "connect" | "ingress",
): Promise<HttpReply> {
  const wanted = readInstanceSelection(context, request, parameters, through);
  const passingOnly = readPassing(request);
  const seen = addressTranslationFor(context.agent, parameters);
  return serveShared<"checkedInstances">(context, request, {
    query: { kind: "checkedInstances", passingOnly, ...wanted },
    parameters,
    ...catalogHealthServeOptions,
    cacheable: true,
    list: { write: (instance) => instanceJson(seen.instance(instance)) },
  });
}

const instanceJson = memoizeByRow((instance: CheckServiceNode) => flattened(checkServiceNodeJson(instance)));

function readPassing(request: HttpRequest): boolean {
  if (!request.query.has("passing")) return false;
  const given = request.query.get("passing");
  if (given === "") return true;
  const passing = parseBool(given);
  if ("error" in passing) throw new HttpError(400, "Invalid value for ?passing");
  return passing.value;
}
