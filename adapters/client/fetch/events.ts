/** The events that calls publish on `node:diagnostics_channel`, where the runtime has it. */
import { findBuiltin } from "../builtin.ts";
import type { Outcome } from "./balancer.ts";

/** The message of "proconsul:attempt". "proconsul:retry" repeats that of the failed attempt. */
export interface AttemptEvent {
  /** The service to which the call was routed. */
  readonly service: string;
  /** Address and port of the instance. */
  readonly host: string;
  readonly method: string;
  /** Counts from 1. */
  readonly attempt: number;
  readonly outcome: Outcome;
  /** The HTTP status, if there was a response. */
  readonly status: number | undefined;
  /** In milliseconds. */
  readonly duration: number;
}

/** The message of "proconsul:ejection". */
export interface EjectionEvent {
  readonly service: string;
  readonly host: string;
  /** Of the attempt that caused it. */
  readonly outcome: Outcome;
  /** The instance is avoided for this many milliseconds. */
  readonly duration: number;
}

/** @internal */
export const diagnostics = findBuiltin("node:diagnostics_channel");

function channelOf<Message>(name: string): { publish(message: Message): void } | undefined {
  return diagnostics?.channel(`proconsul:${name}`);
}

export const attemptChannel = channelOf<AttemptEvent>("attempt");
export const retryChannel = channelOf<AttemptEvent>("retry");
export const ejectionChannel = channelOf<EjectionEvent>("ejection");
