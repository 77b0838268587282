/**
 * Property tests, with the same inputs in every run, so that a failure in CI can be reproduced
 * anywhere. `PROPERTY_SEED=7 scripts/test plugins/dns` uses other inputs, and
 * `PROPERTY_SEED=random` new ones each time.
 */
import * as fc from "./fast-check.ts";

const requested = process.env["PROPERTY_SEED"] ?? "20261120";
if (requested !== "random") fc.configureGlobal({ ...fc.readConfigureGlobal(), seed: Number(requested) });

const surrogateFirst = 0xd800;
const surrogates = 0x800;

/**
 * Any Unicode character, as the `unit` of a string. The unit "binary" has the same values, but
 * takes a second to build a table of them.
 */
export const anyCharacter = fc
  .nat(0x10ffff - surrogates)
  .map((at) => String.fromCodePoint(at < surrogateFirst ? at : at + surrogates));

export { fc };
