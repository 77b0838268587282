/**
 * Property tests, with the same inputs in every run, so that a failure in CI can be reproduced
 * anywhere. `PROPERTY_SEED=7 scripts/test plugins/dns` uses other inputs, and
 * `PROPERTY_SEED=random` new ones each time.
 */
import fc from "fast-check";

const requested = process.env["PROPERTY_SEED"] ?? "20261120";
if (requested !== "random") fc.configureGlobal({ ...fc.readConfigureGlobal(), seed: Number(requested) });

export { fc };
