/** Creates the clients of an embedded agent, and closes them before the agent leaves or stops. */
import { parseOptions, parseSetting } from "../../core/config/arguments.ts";
import { assert } from "../../core/errors/errors.ts";
import type { InternalContext, InternalPlugin, Lifecycle } from "../../core/plugin/plugin.ts";
import { string } from "../../core/values/rules.ts";
import type { Client } from "../client/create.ts";
import { warnOnConsole } from "../client/transport.ts";
import { createInProcessClient, disconnectedError } from "../plugin/support/client.ts";

export class EmbeddedClients implements InternalPlugin {
  readonly kind = "internal";
  readonly name = "embedded-clients";
  /** The clients that have a watch, a lock or a registration. Idle ones can be collected. */
  readonly #active = new Set<Client>();
  #internals: InternalContext<undefined> | undefined;
  #isConnected = true;

  setup(internals: InternalContext<undefined>): Lifecycle {
    this.#internals = internals;
    return {
      drain: async () => {
        await Promise.all([...this.#active].map((client) => client.close()));
        this.#isConnected = false;
      },
    };
  }

  /** Throws `config-invalid` if the options are wrong. */
  create(options: { readonly token: string }): Client {
    assert(this.#internals !== undefined, "the agent has been set up");
    const { token } = parseOptions<typeof options>({ token: string }, options, "createClient");
    // An unset variable must not fall back to the default token.
    parseSetting(string, token, "createClient: options.token");

    const { client } = createInProcessClient(this.#internals, {
      token,
      onError: warnOnConsole,
      intercept: (send) => (this.#isConnected ? send() : Promise.reject(disconnectedError())),
      onActiveChange: (isActive) => (isActive ? this.#active.add(client) : this.#active.delete(client)),
    });
    return client;
  }
}
