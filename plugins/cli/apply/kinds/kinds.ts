import type { Kind } from "../resource.ts";
import { authMethods, bindingRules, roles } from "./acl.ts";
import { configEntries } from "./config-entries.ts";
import { intentions } from "./intentions.ts";
import { keys } from "./keys.ts";
import { policies } from "./policies.ts";
import { queries } from "./queries.ts";

/** A resource depends only on its own kind and on earlier kinds. */
export const kinds: readonly Kind[] = [authMethods, policies, roles, bindingRules, configEntries, intentions, queries, keys];
