/** The release of Consul whose behaviour, formats and wire this agent keeps. */
export const consulVersion = "1.8.7";

/** This program's own release. `npm version` copies it from package.json. */
export const proconsulVersion = "0.2.0";

/** The format of the data that this release writes (adapters/shared/data-format.ts). */
export const dataFormat = 4;
