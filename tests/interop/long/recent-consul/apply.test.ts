import { consulAt } from "../../../support/apply.ts";
import { describeApplyToConsul } from "../../../support/apply-to-consul.ts";
import { assert } from "../../../support/harness.ts";
import { findRecentConsul } from "../../../support/peer.ts";
import { temporaryFolder } from "../../../support/program.ts";

describeApplyToConsul(findRecentConsul(), "ports { grpc = -1 grpc_tls = -1 } peering { enabled = false }", async (url) => {
  const entry = { Kind: "tcp-route", Name: "db" };
  const response = await fetch(`${url}/v1/config?token=root`, { method: "PUT", body: JSON.stringify(entry) });
  assert.equal(response.status, 200, await response.text());

  const { stderr } = await consulAt(url, "root")("dump", temporaryFolder());
  assert.match(stderr, /^Warning: the dump leaves out the config-entry tcp-route\/db, /);
});
