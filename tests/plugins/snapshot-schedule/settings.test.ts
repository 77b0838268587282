import { parseSettings } from "../../../plugins/snapshot-schedule/settings.ts";
import { assert, describe, it } from "../../support/harness.ts";

describe("the snapshot_schedule block", () => {
  it("snapshot_schedule keeps 30 hourly snapshots by default", () => {
    assert.deepEqual(parseSettings([{ path: "/b" }]), { interval: 3_600_000, retain: 30, path: "/b", scheme: undefined, s3: {} });
  });

  it("snapshot_schedule accepts a plain HTTP S3 endpoint on loopback, or elsewhere with allow_http", () => {
    for (const s3 of [{ endpoint: "http://[::1]:9000" }, { endpoint: "http://minio:9000", allow_http: true }])
      assert.deepEqual(parseSettings({ path: "s3://backups", s3 })?.s3, s3);
  });

  it("snapshot_schedule errors name the invalid key and quote no secret", () => {
    const path = "s3://backups";
    const cases: readonly [unknown, RegExp][] = [
      [{}, /\.path must be a folder/],
      [[{ path }, { path }], /must be one block/],
      [{ path, retian: 1 }, /\.retian is not a known key/],
      [{ path, retain: -1 }, /\.retain must/],
      [{ path, interval: "1500ms" }, /\.interval must/],
      [{ path, interval: 60 }, /\.interval must/],
      [{ path: "s3://key:SECRET@backups" }, /\.path must/],
      [{ path: "s3://backups/../other" }, /\.path must/],
      [{ path: "/b", s3: {} }, /\.s3 needs a path/],
      [{ path, s3: { secret_access_key: "SECRET" } }, /needs both/],
      [{ path, s3: { session_token: "SECRET\n" } }, /\.s3\.session_token must/],
      [{ path, s3: { endpoint: "https://key:SECRET@example.com" } }, /\.s3\.endpoint must/],
      [{ path, s3: { endpoint: "http://minio:9000" } }, /must begin with https:.*allow_http/],
      [{ path, s3: { endpoint: "http://127.0.0.1.example.com" } }, /must begin with https:/],
      [{ path, s3: { endpoint: "http://minio:9000", allow_http: "false" } }, /\.allow_http must be true or false/],
      [{ path, s3: { kms_key: "alias/a" } }, /\.kms_key needs enable_kms/],
      [{ path, s3: { enable_kms: true, server_side_encryption: true } }, /takes only one of/],
    ];
    for (const [section, error] of cases)
      assert.throws(
        () => parseSettings(section),
        ({ message }: Error) => error.test(message) && !message.includes("SECRET"),
      );
  });
});
