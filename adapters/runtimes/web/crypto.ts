/** `Crypto` over the noble libraries, because the web's own cryptography is not synchronous. */
import { md5 } from "@noble/hashes/legacy.js";
import { sha256 } from "@noble/hashes/sha2.js";
import type { Crypto } from "../../../core/ports/crypto.ts";
import type { WebCrypto } from "../../../core/ports/web-crypto.ts";
import { aesGcm } from "../../ports/portable/crypto/aes-gcm.ts";

/** `getRandomValues` refuses to fill more. */
const drawBytesMax = 65_536;

export function createWebCrypto(cipher: Pick<Crypto, "seal" | "open">): Crypto {
  return {
    ...cipher,
    randomBytes(length) {
      const bytes = new Uint8Array(length);
      for (let at = 0; at < length; at += drawBytesMax) crypto.getRandomValues(bytes.subarray(at, at + drawBytesMax));
      return bytes;
    },
    md5: (content) => md5(content),
    sha256: () => sha256.create(),
    web: () => crypto as WebCrypto,
  };
}

export const webCrypto: Crypto = /* @__PURE__ */ createWebCrypto(aesGcm);
