/** The keys that an issuer of JWTs publishes (RFC 7517), and replaces from time to time. */
import { goQuote } from "../../../core/go/text.ts";
import { isObject, type JsonObject, type Millis } from "../../../core/plugin/mod.ts";
import { fetchJson } from "./fetch.ts";
import { type LoginRuntime, throwRejected, withErrorPrefix } from "./validator.ts";

/** A key that the issuer has withdrawn stops working within this time. */
const ageMax: Millis = 5 * 60_000;
/** Forged JWTs cause no more than one request to the issuer in this time. */
const fetchGapMin: Millis = 5000;
export const keysMax = 100;

interface KeySource {
  readonly url: string;
  /** True if `url` is an OpenID Connect issuer, whose discovery document names the keys. */
  readonly isIssuer: boolean;
  readonly ca: string;
}

type Keys = readonly JsonObject[];

export class KeySet {
  readonly #ports: LoginRuntime;
  readonly #source: KeySource;
  #known: { readonly at: Millis; readonly keys: Keys } | undefined;
  #attempt: { readonly at: Millis; readonly keys: Promise<Keys> } | undefined;

  constructor(ports: LoginRuntime, source: KeySource) {
    this.#ports = ports;
    this.#source = source;
  }

  /** Empty if the keys are too old, or were never fetched. */
  known(): Keys {
    return this.#known !== undefined && this.#ports.clock.monotonic() - this.#known.at < ageMax ? this.#known.keys : [];
  }

  /** Fetches the keys, or repeats the outcome of a recent attempt. */
  refresh(): Promise<Keys> {
    const at = this.#ports.clock.monotonic();
    if (this.#attempt === undefined || at - this.#attempt.at >= fetchGapMin) this.#attempt = { at, keys: this.#fetch(at) };
    return this.#attempt.keys;
  }

  async #fetch(at: Millis): Promise<Keys> {
    const { ca, isIssuer } = this.#source;
    const url = isIssuer ? await this.#discover() : this.#source.url;
    const { keys } = await withErrorPrefix("fetching keys", () => fetchJson(this.#ports, { url, ca }));
    if (!Array.isArray(keys) || keys.length > keysMax) throwRejected(`${goQuote(url)} has no list of up to ${keysMax} keys`);
    this.#known = { at, keys: keys.filter(isObject) };
    return this.#known.keys;
  }

  async #discover(): Promise<string> {
    const { url, ca } = this.#source;
    const document = `${url.replace(/\/$/, "")}/.well-known/openid-configuration`;
    const { issuer, jwks_uri: keys } = await fetchJson(this.#ports, { url: document, ca });
    if (issuer !== url) throwRejected(`oidc: issuer did not match the issuer returned by provider, expected ${goQuote(url)}`);
    if (typeof keys !== "string") throwRejected(`${goQuote(document)} has no jwks_uri`);
    if (/^https:/i.test(url) && !/^https:/i.test(keys)) throwRejected(`${goQuote(document)} names a jwks_uri without TLS`);
    return keys;
  }
}
