/** The small files of a data directory. Each earlier form is recognized by its shape. */

import { typeOf } from "../../base/argument-rules.ts";
import { type Bytes, emptyBytes, strictText, utf8 } from "../../base/bytes.ts";
import type { JsonObject } from "../../base/types/json.ts";
import { checkDefinition, serviceDefinition } from "../../config/definitions/defaults.ts";
import { isRecord } from "../../formats/schema/validate.ts";
import type { FileStore } from "../../ports/storage.ts";
import { renameField } from "../../state/catalog/migrations/rename-field.ts";
import { nodeMaintenanceId, serviceMaintenanceId } from "../../state/catalog/model/check-ids.ts";
import { frameRecord, recordFileName, unframeRecord } from "../bootstrap/record.ts";
import { initialCheckFields } from "../local/definition.ts";
import {
  checkFileJson,
  type PersistedServiceDefaults,
  parseCheckFile,
  parseServiceDefaultsFile,
  parseServiceFile,
  serviceDefaultsFileJson,
  serviceFileJson,
} from "../local/file-formats.ts";
import { logMarkerFileName } from "../server/raft/log-marker.ts";

/**
 * Up to 0.1.0, a registration was our own definition. Its field `key` tells it from Consul's
 * struct, whose fields begin with a capital letter.
 */
interface RegistrationKind {
  readonly directory: string;
  readonly field: string;
  readonly key: string;
  /** Shows the type of each field. */
  readonly example: object;
  convert(definition: JsonObject): JsonObject;
  parse(file: JsonObject): unknown;
}

const registrationKinds: readonly RegistrationKind[] = [
  {
    directory: "services/",
    field: "Service",
    key: "name",
    example: serviceDefinition({}),
    convert: (definition) => serviceFileJson(serviceDefinition(definition)),
    parse: parseServiceFile,
  },
  {
    directory: "services/configs/",
    field: "Defaults",
    key: "id",
    example: { name: "", config: {} },
    convert: (defaults) => serviceDefaultsFileJson(defaults as unknown as PersistedServiceDefaults),
    parse: parseServiceDefaultsFile,
  },
  { directory: "checks/", field: "Check", key: "id", example: checkDefinition({}), convert: convertCheck, parse: parseCheckFile },
];

export async function migrateFiles(files: FileStore): Promise<void> {
  for (const kind of registrationKinds) await migrateRegistrations(files, kind);
  await migrateBootstrapRecord(files);
}

/** The files outside the directory `raft` that only a server writes. */
const serverFileNames = ["serf/remote.snapshot", "snapshot-schedule.json", "follow"];

/** For a store without a log. Format 1 had no marker that outlives the directory `raft`. */
export async function markLostLog(files: FileStore): Promise<void> {
  const contents = await Promise.all(serverFileNames.map((name) => files.get(name)));
  const wasServer = contents.some((content) => content !== undefined);
  if (wasServer) await files.put(logMarkerFileName, utf8(`${JSON.stringify({ hasCommitted: true })}\n`));
}

async function migrateRegistrations(files: FileStore, kind: RegistrationKind): Promise<void> {
  for (const name of await files.list(kind.directory)) {
    if (!/^[0-9a-f]{32}$/.test(name.slice(kind.directory.length))) continue;
    const converted = convertRegistration((await files.get(name)) ?? emptyBytes, kind);
    if (converted !== undefined) await files.put(name, utf8(JSON.stringify(converted)));
  }
}

/** Undefined for a file in today's form, and for a corrupt one, which the agent then reports. */
function convertRegistration(content: Bytes, { field, key, example, convert, parse }: RegistrationKind): JsonObject | undefined {
  try {
    const definition = JSON.parse(strictText(content) ?? "")[field];
    if (typeof definition[key] !== "string" || hasFieldOfWrongType(definition, example)) return undefined;

    const converted = convert(definition);
    parse(converted);
    return converted;
  } catch {
    return undefined;
  }
}

/** The encoders trust the types, and would drop such a field. */
function hasFieldOfWrongType(definition: JsonObject, example: object): boolean {
  return Object.entries(example).some(
    ([name, value]) => value !== undefined && name in definition && typeOf(definition[name]) !== typeOf(value),
  );
}

/** Neither Proconsul nor Consul reads the names of the node and the service from the file. */
function convertCheck(stored: JsonObject): JsonObject {
  const definition = checkDefinition(stored);
  const isMaintenance = definition.id === nodeMaintenanceId || definition.id === serviceMaintenanceId(definition.serviceId);
  const fields = { ...initialCheckFields(definition), ...(isMaintenance && { type: "maintenance" }) };
  return checkFileJson(definition, { ...fields, node: "", serviceName: "", serviceTags: [], createIndex: 0, modifyIndex: 0 });
}

/** A corrupt record moves to today's name as it is, so that the server reports it. */
async function migrateBootstrapRecord(files: FileStore): Promise<void> {
  const earlierName = "raft/founding";
  const earlier = await files.get(earlierName);
  const content = earlier ?? (await files.get(recordFileName));
  if (content === undefined) return;

  const converted = convertBootstrapRecord(content);
  if (converted !== undefined || earlier !== undefined) await files.put(recordFileName, converted ?? content);
  if (earlier !== undefined) await files.delete(earlierName);
}

function convertBootstrapRecord(content: Bytes): Bytes | undefined {
  const record = unframeRecord(content);
  if (!isRecord(record) || !isRecord(record["enrolment"])) return undefined;

  const { enrolment, ...others } = record;
  return frameRecord({ ...others, enrollment: renameField(enrolment as object, "founding", "attempt") });
}
