/** The store as the agent's own callers use it: a request without a token gets the default one. */
import type { AgentTokensApi } from "../../api/acl.ts";
import type { StoreApi, WriteOptions } from "../../api/store.ts";

/** The methods that wait throw `permission-denied` for the recovery token, which is never sent. */
export function withDefaultToken(store: StoreApi, tokens: Pick<AgentTokensApi, "get" | "toSend">): StoreApi {
  function filled<Options extends WriteOptions>(options: Options): Options {
    const token = tokens.toSend(options.token);
    // `cancel` may be a getter, which a copy would lose.
    return token === (options.token ?? "") ? options : { ...options, cancel: options.cancel, token };
  }
  return {
    now: () => store.now(),
    read: (query, options) => store.read(query, filled(options)),
    readNow: (query, consistency, token) => store.readNow(query, consistency, token || tokens.get("default")),
    readShared(request, blocking) {
      const options = filled(request.options);
      return store.readShared(options === request.options ? request : { ...request, options }, blocking);
    },
    sharedNow: (key, consistency, token) => store.sharedNow(key, consistency, token || tokens.get("default")),
    write: (command, options = {}) => store.write(command, filled(options)),
    renewSession: (id, options = {}) => store.renewSession(id, filled(options)),
  };
}
