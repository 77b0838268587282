// Middleware: every HTTP request needs the header X-Api-Key, in addition to its ACL token.
//
//   plugins {
//     "./api-key.ts" {
//       required = true
//       config { key = "a long random secret" }
//     }
//   }
import { createHash, timingSafeEqual } from "node:crypto";
import { definePlugin } from "proconsul/plugin";

const digest = (text: string) => createHash("sha256").update(text).digest();

export default definePlugin({
  name: "api-key",
  required: true,
  config: {
    parse({ key }) {
      if (typeof key !== "string" || key.length < 16) throw new Error("key must be a string of at least 16 characters");
      return { keyDigest: digest(key) };
    },
  },
  setup({ config, addMiddleware }) {
    addMiddleware({
      async handler(c, next) {
        const isValid = timingSafeEqual(digest(c.req.header("X-Api-Key") ?? ""), config.keyDigest);
        return isValid ? next() : c.text("Send the header X-Api-Key", 401);
      },
    });
  },
});
