/** The block `audit`, with the keys of Consul Enterprise. The plugin "audit" writes the files. */

import type { Millis } from "../base/types/ids.ts";
import { goQuote } from "../formats/go/text.ts";
import type { Settings } from "./schema/decode.ts";
import type { Values } from "./schema/values.ts";

export interface AuditConfig {
  readonly isEnabled: boolean;
  /** Whether a server also records the calls on its server port. */
  readonly rpcEnabled: boolean;
  /** Empty unless `isEnabled`. */
  readonly sinks: readonly AuditSinkConfig[];
}

interface AuditSinkConfig {
  readonly name: string;
  readonly path: string;
  /** Set if `path` stands for an output of the agent. The sink then opens no file. */
  readonly stream?: "stdout" | "stderr";
  readonly mode: number;
  /** For each of these three, 0 means no limit. */
  readonly rotateBytes: number;
  readonly rotateDuration: Millis;
  readonly rotateMaxFiles: number;
}

/** Each of these keys has one valid value, which is also its default. */
const onlyValues = { type: "file", format: "json", delivery_guarantee: "best-effort" };
const defaultMode = "0600";
/** Opening these again fails for a socket or another user's pipe, and overwrites a file's lines. */
const streamsByPath = new Map<string, "stdout" | "stderr">([
  ["/dev/stdout", "stdout"],
  ["/dev/fd/1", "stdout"],
  ["/proc/self/fd/1", "stdout"],
  ["/dev/stderr", "stderr"],
  ["/dev/fd/2", "stderr"],
  ["/proc/self/fd/2", "stderr"],
]);

/** Adds what is wrong to `values.errors`. */
export function buildAuditConfig(values: Values, settings: Settings): AuditConfig {
  const isEnabled = values.flag("audit.enabled");
  const blocks = isEnabled ? [...((settings.get("audit.sink") ?? []) as Iterable<[string, Settings]>)] : [];
  const sinks = blocks.map(([label, block]) => buildSink(values, label, block));

  if (isEnabled && sinks.length === 0)
    values.errors.push('audit: there is no sink. Add one, such as sink "main" { path = "/var/log/consul/audit.json" }');
  if (new Set(sinks.map(({ path }) => path)).size < sinks.length)
    values.errors.push("audit: two sinks have the same path. Give each sink its own file");
  return { isEnabled, rpcEnabled: values.flag("audit.rpc_enabled"), sinks };
}

function buildSink(values: Values, label: string, block: Settings): AuditSinkConfig {
  const prefix = `audit.sink[${goQuote(label)}]`;
  const refuse = (key: string, reason: string): void => void values.errors.push(`${prefix}.${key}: ${reason}`);
  const text = (key: string): string => (block.get(key) ?? "") as string;

  for (const [key, only] of Object.entries(onlyValues))
    if (text(key) !== "" && text(key) !== only) refuse(key, `${goQuote(text(key))} is not supported. Use "${only}"`);

  const path = text("path");
  if (path === "" || /[/\\]$/.test(path)) refuse("path", 'must name a file, such as "/var/log/consul/audit.json"');

  const mode = text("mode") || defaultMode;
  if (!/^0?[2367][0-7]{2}$/.test(mode))
    refuse("mode", `${goQuote(mode)} is not an octal mode that lets the owner write, such as "0640"`);

  const limits = {
    rotate_bytes: (block.get("rotate_bytes") ?? 0) as number,
    rotate_duration: values.duration(`${prefix}.rotate_duration`, text("rotate_duration") || "0s"),
    rotate_max_files: (block.get("rotate_max_files") ?? 0) as number,
  };
  for (const [key, limit] of Object.entries(limits)) if (limit < 0) refuse(key, "must not be negative. 0 means no limit");
  if (limits.rotate_max_files > 0 && limits.rotate_bytes === 0 && limits.rotate_duration === 0)
    refuse("rotate_max_files", "has no effect unless files rotate. Set rotate_bytes or rotate_duration");

  const stream = streamsByPath.get(path);
  if (stream !== undefined && (limits.rotate_bytes > 0 || limits.rotate_duration > 0))
    refuse("path", `${path} cannot be rotated. Remove the sink's rotate_ keys`);

  return {
    name: text("name") || label,
    path,
    ...(stream && { stream }),
    mode: Number.parseInt(mode, 8),
    rotateBytes: limits.rotate_bytes,
    rotateDuration: limits.rotate_duration,
    rotateMaxFiles: limits.rotate_max_files,
  };
}
