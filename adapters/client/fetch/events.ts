/** The events that calls publish on `node:diagnostics_channel`, where the runtime has it. */
import { findBuiltin } from "../builtin.ts";
import type { Outcome } from "./balancer.ts";

/** The message of "proconsul:attempt". "proconsul:retry" repeats that of the failed attempt. */
export interface AttemptEvent {
  /** The service to which the call was routed. */
  readonly service: string;
  /** Address and port of the instance. */
  readonly host: string;
  /** The HTTP method of the request. */
  readonly method: string;
  /** Counts from 1. */
  readonly attempt: number;
  /** How the attempt ended. */
  readonly outcome: Outcome;
  /** The HTTP status, if there was a response. */
  readonly status: number | undefined;
  /** The duration of the attempt, in milliseconds. */
  readonly duration: number;
}

/** The message of "proconsul:ejection". */
export interface EjectionEvent {
  /** The service of the ejected instance. */
  readonly service: string;
  /** Address and port of the instance. */
  readonly host: string;
  /** The outcome of the attempt that caused the ejection. */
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
