/** The types and classes that `proconsul` exports on every runtime, including the web. */

export { AgentError, type AgentErrorOptions, type ErrorCode } from "../../core/base/errors/errors.ts";
export type { ConfigInput } from "../../core/config/input.ts";
export type { CheckDefinitionInput, ConfigKeys, ServiceDefinitionInput } from "../../core/config/input-keys.ts";
export type { PluginSettings } from "../../core/config/plugins.ts";
export type { PluginState, PluginStatus } from "../../core/interfaces/api/plugins.ts";
export type { DiscoveryProvider } from "../../core/interfaces/plugin/discovery.ts";
export { ConsulError } from "../client/errors.ts";
export type { Client } from "../client/fetch/types.ts";
export type { Plugin } from "../plugin-host/plugin.ts";
export type { KeyValueChanges, KeyValueStore, OpenKeyValueStore } from "../ports/portable/storage/key-value-store.ts";
export type { AgentLogger } from "./agent-logger.ts";
export type { AgentHandle, CreateAgentOptions } from "./embed.ts";
export type { AgentClientOptions } from "./embedded-clients.ts";
export type { Feature } from "./left-out.ts";
export type { BuiltInPlugin } from "./user-plugins.ts";
