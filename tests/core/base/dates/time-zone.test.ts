import { formatLocalTimestamp, utc } from "../../../../core/base/dates/time-zone.ts";
import { assert, describe, it } from "../../../support/harness.ts";

describe("formatLocalTimestamp", () => {
  it("formatLocalTimestamp writes the year of Go's zero time with four digits", () => {
    assert.equal(formatLocalTimestamp(-62_135_596_800_000, utc), "0001-01-01T00:00:00.000Z");
  });

  it("formatLocalTimestamp rounds nanoseconds down, also before 1970", () => {
    assert.equal(formatLocalTimestamp(1.999_999, utc), "1970-01-01T00:00:00.001Z");
    assert.equal(formatLocalTimestamp(-0.000_001, utc), "1969-12-31T23:59:59.999Z");
  });

  it("formatLocalTimestamp writes valid RFC 3339 for a number that is no time of the years 0 to 9999", () => {
    for (const moment of [Date.UTC(10_000, 0), 2 ** 63, Infinity])
      assert.equal(formatLocalTimestamp(moment, utc), "9999-12-31T23:59:59.999Z");
    for (const moment of [Date.UTC(-1, 0), -(2 ** 63), Number.NaN])
      assert.equal(formatLocalTimestamp(moment, utc), "0000-01-01T00:00:00.000Z");
  });
});
