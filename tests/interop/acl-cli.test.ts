/** Both command lines work on one real Consul. They must print the same, apart from chance. */
import { generateKeyPairSync } from "node:crypto";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { findPeer } from "../support/peer.ts";
import { RunningAgent, run } from "../support/program.ts";
import { typeHere } from "../support/type-here.ts";
import { waitFor } from "../support/wait-limit.ts";

const peer = findPeer("consul");
const real = "path" in peer ? peer.path : "";
const publicKey = generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey.export({ type: "spki", format: "pem" });
const config = JSON.stringify({ JWTValidationPubKeys: [publicKey], ClaimMappings: { svc: "service" } });
const accessor = "7475a56f-df23-9670-c185-e01468afa5e7";

/** LAST is the latest ID that was printed. The lines leave nothing behind. */
const lines = `
policy create -name=p -description=d -rules=operator="read" -valid-datacenter=dc1 -valid-datacenter=dc2
policy update -name=p -description=e -meta
policy update -id=LAST -name=q -no-merge
policy update -name=q -valid-datacenter=dc1 -format=json
policy read -name=absent
policy list -meta
role create -name=r -policy-name=q -service-identity=web:dc1,dc2 -node-identity=n:dc1
role update -id=LAST -description=x -policy-name=global-management -service-identity=web:dc1
role list -meta
role update -id=LAST -name=r -no-merge -policy-name=q
token create -accessor=${accessor} -policy-name=q -role-name=r -service-identity=web -node-identity=n:dc1 -expires-ttl=1h -meta
token update -id=7475a56f -description=u -merge-policies -merge-roles -policy-id=global-management
token clone -id=7475a56f -description=twin
token delete -id=LAST
token delete -id=${accessor}
token delete -id=zz
token list
token read -self
token create -node-identity=a
auth-method create -name=j -type=jwt -config=- -max-token-ttl=5m -display-name=D -token-locality=global
auth-method update -name=j -description=d -meta
auth-method list -meta
binding-rule create -method=j -bind-name=web -selector=value.service==x
binding-rule update -id=LAST -description=z -meta
binding-rule list -method=j
binding-rule delete -id=LAST
auth-method delete -name=j
role delete -name=r
role list
policy delete -name=q
bootstrap
set-agent-token master rescue`
  .trim()
  .split("\n");

async function transcript(type: (words: readonly string[]) => ReturnType<typeof typeHere>): Promise<readonly string[]> {
  const said: string[] = [];
  let last = "";
  for (const line of lines) {
    const { code, stdout, stderr } = await type(["acl", ...line.replace("LAST", last).split(" ")]);
    last = /^(?:Accessor)?ID: +(\S+)/m.exec(stdout)?.[1] ?? last;
    said.push(`$ ${line}\n${stdout}stderr: ${stderr}exit ${code}`.replace(chance, "…").replace(changedSince18, ""));
  }
  return said;
}

/** Only Consul 1.8 marks a token that is not a legacy one, and only later versions name tokens. */
const changedSince18 = /^(?:Legacy: +false|Name: +)\n/gm;
const chance = /\w{8}-[\w-]{27}|\w{64}|\d{4}-\d\d-\d\d [\d:.]+|(?<=Index"?: +)\d+/g;

describe("`consul acl` compared with Consul's CLI", { skip: "missing" in peer && peer.missing }, () => {
  let agent: RunningAgent;
  before(async () => {
    const hcl = 'acl { enabled = true tokens { master = "root" } } ports { grpc = -1 } disable_update_check = true';
    agent = await RunningAgent.start({ command: real, args: ["-dev", "-grpc-port=-1", `-hcl=${hcl}`], env: { TZ: "UTC" } });
    await waitFor(
      () => agent.request("GET", "/v1/acl/tokens?token=root"),
      ({ body }) => body.includes("Anonymous"),
    );
  });
  after(() => agent.stop());

  it("`consul acl` subcommands print the same output as Consul's CLI", async () => {
    const options = { env: { CONSUL_HTTP_ADDR: `127.0.0.1:${agent.ports.http}`, CONSUL_HTTP_TOKEN: "root" }, stdin: config };
    const theirs = await transcript((words) => run(real, words, options));
    assert.equal(theirs.filter((said) => !said.endsWith("exit 0")).length, 4, theirs.join("\n"));
    assert.deepEqual(await transcript((words) => typeHere(words, options)), theirs);
  });
});
