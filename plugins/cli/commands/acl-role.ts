/** `consul acl role`: named sets of policies and identities. */
import { descriptionFlag, noMergeFlag } from "../acl/acl.ts";
import { roleDescriptor } from "../acl/kinds.ts";
import { grantFlags, grantListsOf, updateGrantLists } from "../acl/sources.ts";
import { replacesTemplates, templateUpdateFlags } from "../acl/templates.ts";
import {
  byIdOrName,
  defineCreateCommand,
  defineDeleteCommand,
  defineListCommand,
  defineReadCommand,
  defineUpdateCommand,
  fieldsToUpdate,
  requireFlags,
} from "../acl/verbs.ts";
import { CommandError } from "../command.ts";

const chooser = byIdOrName(roleDescriptor);
const flags = { name: chooser.flags.name, ...descriptionFlag, ...grantFlags };

export const commands = {
  create: defineCreateCommand(
    roleDescriptor,
    {
      description: "Creates a role. A token with the role has the permissions of all its policies and identities.",
      examples: { "Create a role for a team": "-name=shop -policy-name=shop-keys -service-identity=web" },
      flags,
    },
    async (call) => {
      requireFlags(call.flags, "name");
      const sources = await grantListsOf(call);
      if (Object.keys(sources).length === 0)
        throw new CommandError(
          "Cannot create a role without specifying -policy-name, -policy-id, -service-identity, -node-identity, -templated-policy-file or -templated-policy at least once",
        );
      return { Name: call.flags.name, Description: call.flags.description, ...sources };
    },
  ),
  read: defineReadCommand(roleDescriptor, chooser),
  update: defineUpdateCommand(
    roleDescriptor,
    {
      description: "Changes a role. Policies and identities are added to the existing ones, unless -no-merge is given.",
      examples: { "Add a policy": "-name=shop -policy-name=readers" },
      flags: { ...chooser.flags, ...flags, ...templateUpdateFlags, ...noMergeFlag },
      find: chooser.find,
    },
    async (call, before) => {
      const { flags } = call;
      const keeps = (list: string) => !flags["no-merge"] && !(list === "TemplatedPolicies" && replacesTemplates(flags));
      return {
        ...fieldsToUpdate(flags, { Name: flags.name, Description: flags.description }),
        ...updateGrantLists(before, await grantListsOf(call), keeps),
      };
    },
  ),
  delete: defineDeleteCommand(roleDescriptor, chooser, "Tokens that link to it lose its permissions."),
  list: defineListCommand(roleDescriptor, {}),
};
