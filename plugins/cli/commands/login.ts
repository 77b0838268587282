/** `consul login`: exchanges the credentials of another system for a token. */
import { fileText, utf8 } from "../../../core/base/bytes.ts";
import { sendAclRequest } from "../acl/records.ts";
import { requireFlags } from "../acl/verbs.ts";
import { Api } from "../api/api.ts";
import { textOf } from "../api/fields.ts";
import { allSharedFlags } from "../client-flags.ts";
import { clientSettings } from "../client-settings.ts";
import { CommandError, defineCommand, orFail } from "../command.ts";
import type { CliContext } from "../context.ts";
import { textFlag } from "../flags.ts";
import { isPipeOrDevice, replaceFile } from "../output-path.ts";

export const command = defineCommand({
  usage: "consul login [options]",
  description: `
Presents a JWT to an auth method, and writes the secret of a new token to a file that only its owner can read. The binding
rules of the auth method decide the token's permissions. "consul logout" deletes the token.`,
  examples: [
    { purpose: "Log in from a build", line: "consul login -method=ci -bearer-token-file=job.jwt -token-sink-file=consul.token" },
  ],
  flags: {
    method: textFlag("The name of the auth method.", "name"),
    type: textFlag("The type of the auth method. The login works the same way for both types.", "jwt|kubernetes"),
    "bearer-token-file": textFlag("The file that holds the JWT.", "path"),
    "token-sink-file": textFlag("The file for the new secret.", "path"),
    meta: { kind: "map", placeholder: "key=value", help: "A note for the token's description." },
    ...allSharedFlags,
  },
  async run({ context, flags, given }) {
    requireFlags(flags, "method", "token-sink-file", "bearer-token-file");
    const BearerToken = fileText(await context.host.readFile(flags["bearer-token-file"]), flags["bearer-token-file"]).trim();
    if (BearerToken === "") throw new CommandError(`No bearer token found in ${flags["bearer-token-file"]}`);
    // A login needs no token, and CONSUL_HTTP_TOKEN_FILE often names the file that it will write.
    const settings = await clientSettings(context, given, flags, { sendsToken: false });
    const sent = sendAclRequest(new Api(context, settings), "POST", "login", {
      AuthMethod: flags.method,
      BearerToken,
      Meta: flags.meta,
    });
    const { SecretID } = await orFail("Error logging in", sent);
    await orFail("Error writing token to file sink", writeSecret(context, flags["token-sink-file"], textOf(SecretID)));
    return 0;
  },
});

const ownerOnly = 0o600;

async function writeSecret(context: CliContext, path: string, secret: string): Promise<void> {
  if (await isPipeOrDevice(context.host, path)) return context.host.writeFile(path, utf8(secret));
  return replaceFile(context, { path, content: secret, mode: ownerOnly });
}
