/** The release of Consul that this agent reports. docs/reference/differences.md says why. */
export const consulVersion = "2.1.1";

/** The latest release of Consul whose records and protocols the tests cover. */
export const newestTestedConsul = "2.1.1";

/** This program's own release. `npm version` copies it from package.json. */
export const proconsulVersion = "1.0.0-rc.6";

/**
 * The format of the data that this release writes (adapters/ports/portable/storage/data-format.ts).
 */
export const dataFormat = 3;
