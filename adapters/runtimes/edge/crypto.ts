/** The edge has no gossip, which is the only user of the cipher. So its bundle leaves that out. */
import { AgentError } from "../../../core/base/errors/errors.ts";
import type { Crypto } from "../../../core/ports/crypto.ts";
import { createWebCrypto } from "../web/crypto.ts";

function refuseCipher(): never {
  throw new AgentError("not-supported", { message: "An agent at the edge cannot encrypt gossip" });
}

export const edgeCrypto: Crypto = createWebCrypto({ seal: refuseCipher, open: refuseCipher });
