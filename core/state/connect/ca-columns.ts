/** The fields of the CA's configuration. Its type, JSON, msgpack and validation follow. */

import { flag, map, omissible, pointer, text } from "../../formats/schema/schema.ts";
import { field } from "../../formats/schema/table.ts";
import { freeForm } from "../../formats/schema/validate.ts";

export const caConfigurationColumns = {
  provider: field("Provider", text),
  /** As given, unknown keys included. It may hold a private key. */
  config: field("Config", freeForm),
  /** Belongs to the provider. A change must leave it out, or repeat it. */
  state: field("State", omissible(pointer(map(text)))),
  /** Allows a new root that the old one does not sign. */
  isForced: field("ForceWithoutCrossSigning", flag),
};
