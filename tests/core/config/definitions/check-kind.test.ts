import { catalogCheckType, checkKind, reportedCheckType } from "../../../../core/config/definitions/check-kind.ts";
import { checkDefinition } from "../../../../core/config/definitions/defaults.ts";
import { assert, describe, it } from "../../../support/harness.ts";

describe("the kind of a check", () => {
  const all = {
    ttl: 1,
    http: "http://x",
    tcp: "x:1",
    grpc: "x:2",
    udp: "x:3",
    dockerContainerId: "d",
    args: ["x"],
    aliasService: "s",
    interval: 1000,
  };

  it("checkKind picks the first of TTL, HTTP, TCP, gRPC, Docker, script and alias", () => {
    const { ttl: _ttl, ...repeated } = all;
    const { http: _http, ...noHttp } = repeated;
    assert.equal(checkKind(checkDefinition(all)), "ttl");
    assert.equal(checkKind(checkDefinition(repeated)), "http");
    assert.equal(checkKind(checkDefinition(noHttp)), "tcp");
    assert.equal(checkKind(checkDefinition({ ...noHttp, tcp: "" })), "grpc");
    assert.equal(checkKind(checkDefinition({ dockerContainerId: "d", args: ["x"], interval: 1000 })), "docker");
    assert.equal(checkKind(checkDefinition({ args: ["x"], aliasNode: "n", interval: 1000 })), "script");
    assert.equal(checkKind(checkDefinition({ aliasNode: "n" })), "alias");
    assert.equal(checkKind(checkDefinition({ http: "http://x" })), "");
  });

  it("catalogCheckType picks the first of gRPC, HTTP, TTL, TCP, alias, Docker and script", () => {
    const definition = {
      GRPC: "x:2",
      HTTP: "http://x",
      TTL: 1,
      TCP: "x:1",
      AliasNode: "n",
      DockerContainerID: "d",
      ScriptArgs: ["x"],
      Interval: "10s",
    };
    const types: string[] = [];
    let left: Record<string, unknown> = definition;
    for (const name of Object.keys(definition)) {
      types.push(catalogCheckType(left as typeof definition));
      left = Object.fromEntries(Object.entries(left).filter(([other]) => other !== name));
    }
    assert.deepEqual(types, ["grpc", "http", "ttl", "tcp", "alias", "docker", "script", ""]);
    assert.equal(catalogCheckType({ HTTP: "http://x", ScriptArgs: [] }), "");
    assert.equal(reportedCheckType(checkDefinition({ http: "http://x", grpc: "x:2", interval: 1000 })), "grpc");
  });
});
