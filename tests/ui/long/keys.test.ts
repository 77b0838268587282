/** Key/value, Locks and Settings before three servers. The parts are in keys/. */
import { after, before } from "node:test";
import { describe } from "../../support/harness.ts";
import { folders } from "../keys/folders.ts";
import { hardCases } from "../keys/hard-cases.ts";
import { locksAndSettings } from "../keys/locks-and-settings.ts";
import { values } from "../keys/values.ts";
import { needsChromium } from "../support/browser.ts";
import { fillKeys } from "../support/shop-keys.ts";
import { Site } from "../support/site.ts";

describe("the web UI's Key/value, Locks and Settings pages", needsChromium, () => {
  let site: Site;
  before(async () => {
    site = await Site.start({ hcl: "disable_kv_key_validation = true" });
    await fillKeys(site);
  });
  after(() => site.stop());

  describe("KV values", () => values(() => site));
  describe("KV folders", () => folders(() => site));
  describe("the Locks and Settings pages", () => locksAndSettings(() => site));
  // These come last, because they leave 100,000 keys behind.
  describe("unusual keys and large stores", () => hardCases(() => site));
});
