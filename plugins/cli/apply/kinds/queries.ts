/** Prepared queries, in the JSON of POST /v1/query. Those with a session are not managed. */

import { foldCase } from "../../../../core/base/text/names.ts";
import type { JsonObject } from "../../../../core/base/types/json.ts";
import { validatePreparedQuery } from "../../../../core/interfaces/operations/prepared-queries.ts";
import { hiddenSecret } from "../../../../core/state/acl/secrets.ts";
import { preparedQueryFromJson, preparedQueryShape } from "../../../../core/state/catalog/model/prepared-query-fields.ts";
import { textOf } from "../../api/fields.ts";
import type { Kind, Resource } from "../resource.ts";
import {
  decodeDefinition,
  decodeRecord,
  definitionsIn,
  fileShapeOf,
  hideSecrets,
  jsonBody,
  listRecords,
  oneByOne,
  withoutEmptyCollections,
  withSecrets,
} from "./definitions.ts";

const queriesPath = "/v1/query";
const shape = fileShapeOf(preparedQueryShape);

export const queries: Kind = {
  noun: "query",
  isRenamable: true,

  ...definitionsIn("queries", ({ text, stem }) => {
    const given = decodeDefinition(shape, text);
    if (given["Session"]) throw new Error("a query with a Session ends with it, so a file cannot define it");
    if ((given["Token"] ?? hiddenSecret) !== hiddenSecret)
      throw new Error(
        `a token does not belong in a file. Set it through the API, and write "Token": "${hiddenSecret}" to keep it`,
      );

    // A template without a name matches all names.
    return queryOf(given["Template"] ? given : { Name: stem, ...given });
  }),

  validate: ({ fields }) => validatePreparedQuery("create", preparedQueryFromJson({ ...fields, Token: "" })),

  async read(api, scope) {
    const { records, isFiltered } = await listRecords(api, queriesPath);
    const isWanted = ({ Name, Session }: JsonObject): boolean => !Session || (scope !== undefined && Name !== "");
    const resources = records
      .filter(isWanted)
      .map((record) => ({ ...queryOf(decodeRecord(shape, record)), apiId: textOf(record["ID"]) }));
    return { resources, isFiltered };
  },

  permission: (name, action) => ({ resource: "query", action, name }),

  async check(_, changes, { isDryRun }) {
    // The token of a dry run need not see secrets.
    for (const change of changes) if (change.after && !(isDryRun && change.before)) withSecrets(change.after.fields, change);
  },

  write: oneByOne((api, change) => {
    const { before, after } = change;
    if (after === undefined) return api.delete(`${queriesPath}/${before?.apiId}`);

    const body = jsonBody(withSecrets(after.fields, change));
    return before === undefined ? api.post(queriesPath, {}, body) : api.put(`${queriesPath}/${before.apiId}`, {}, body);
  }),
};

function queryOf({ ID: _, ...given }: JsonObject): Resource {
  return { name: foldCase(textOf(given["Name"])), ...hideSecrets(withoutEmptyCollections(given), /^Token$/) };
}
