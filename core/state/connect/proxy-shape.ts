/** The fields of Consul's Proxy object, in its order. Records leave out the empty ones. */
import {
  anything,
  emitEmpty,
  flag,
  int,
  list,
  map,
  type StructShape,
  struct,
  text,
  unfilterable,
} from "../../formats/schema/schema.ts";
import { mapFields, shapeVariant } from "../../formats/schema/table.ts";

/** The wire leaves out the empty fields too, and Go reads them as zero. */
const compact = (fields: StructShape["fields"]) =>
  struct(mapFields(struct(fields), (shape) => ({ ...shape, isSentOnlyIfSet: true })));

const freeForm = unfilterable(map(anything));
const meshGateway = emitEmpty(compact({ Mode: text }));

export const upstreamShape = compact({
  DestinationType: emitEmpty(text),
  DestinationNamespace: text,
  DestinationPartition: text,
  DestinationPeer: text,
  DestinationName: emitEmpty(text),
  Datacenter: emitEmpty(text),
  LocalBindAddress: text,
  LocalBindPort: int,
  LocalBindSocketPath: text,
  LocalBindSocketMode: text,
  Config: freeForm,
  MeshGateway: meshGateway,
  CentrallyConfigured: flag,
});
const extension = struct({ Name: text, Required: flag, Arguments: freeForm, ConsulVersion: text, EnvoyVersion: text });
const exposedPath = compact({
  ListenerPort: int,
  Path: text,
  LocalPathPort: int,
  Protocol: text,
  ParsedFromCheck: emitEmpty(flag),
});

export const proxyShape = compact({
  EnvoyExtensions: list(compact(mapFields(extension, emitEmpty))),
  DestinationServiceName: text,
  DestinationServiceID: text,
  LocalServiceAddress: text,
  LocalServicePort: int,
  LocalServiceSocketPath: text,
  Mode: emitEmpty(text),
  Config: freeForm,
  Upstreams: list(upstreamShape),
  MeshGateway: meshGateway,
  Expose: emitEmpty(compact({ Checks: flag, Paths: list(exposedPath) })),
  TransparentProxy: compact({ OutboundListenerPort: int, DialedDirectly: flag }),
  MutualTLSMode: text,
  AccessLogs: compact({ Enabled: flag, DisableListenerLogs: flag, Type: text, Path: text, JSONFormat: text, TextFormat: text }),
});

const ifSet = { isAlwaysShown: false };

/** An agent shows its own services with fewer empty fields than the catalog does. */
export const agentProxyShape = shapeVariant(proxyShape, {
  Mode: ifSet,
  Upstreams: list(shapeVariant(upstreamShape, { DestinationType: ifSet, Datacenter: ifSet })),
});
