import type { Compression } from "../../core/ports/compression.ts";
import { compression as overStreams } from "../shared/compression.ts";
import { builtin } from "./builtin.ts";

const zlib = builtin<typeof import("node:zlib")>("node:zlib");

export const compression: Compression = {
  ...overStreams,
  // The result is a part of zlib's buffer of 16 KiB. Without the copy, it would keep all of that.
  gzipNow: (content) => new Uint8Array(zlib().gzipSync(content)),
};
