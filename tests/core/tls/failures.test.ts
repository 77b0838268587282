import { AgentError, type ErrorCode } from "../../../core/base/errors/errors.ts";
import { tlsWarningFor } from "../../../core/tls/failures.ts";
import { assert, describe, it } from "../../support/harness.ts";

const handshake = "tls: handshake failed: ";
const validity = `${handshake}x509: certificate has expired or is not yet valid: current time 2027-01-02T00:00:00Z is`;
const closed = "the server 10.0.0.1:8300 closed the connection without a response: EOF";

const cases: readonly (readonly [ErrorCode, message: string, usesTls: boolean, code: string | undefined])[] = [
  ["connection-closed", `${handshake}x509: certificate signed by unknown authority`, true, "tls-unknown-ca"],
  ["connection-closed", `${validity} before 2027-01-03T00:00:00Z`, true, "certificate-not-yet-valid"],
  ["connection-closed", `${validity} after 2027-01-01T00:00:00Z`, true, "server-certificate-expired"],
  ["connection-closed", "x509: certificate has no alternative name server.dc1.consul", true, "tls-wrong-name"],
  ["connection-closed", `${handshake}remote error: tls: bad certificate`, true, "certificate-refused"],
  ["connection-closed", `${handshake}connection reset by peer`, true, "tls-mismatch"],
  ["connection-closed", closed, true, "certificate-refused"],
  ["connection-closed", closed, false, "tls-mismatch"],
  ["timeout", `${handshake}i/o timeout`, true, "tls-handshake-stalled"],
  ["timeout", "dial tcp 10.0.0.1:8300: i/o timeout", true, undefined],
  ["connection-refused", "dial tcp 10.0.0.1:8300: connect: connection refused", true, undefined],
];

describe("the TLS warning for a failed connection", () => {
  for (const [errorCode, message, usesTls, code] of cases)
    it(`an agent ${usesTls ? "with" : "without"} TLS reports "${message}" as ${code ?? "no problem of TLS"}`, () => {
      assert.equal(tlsWarningFor(new AgentError(errorCode, { message }), { usesTls })?.code, code);
    });

  it("an agent does not ask for new files when the servers refuse its certificate from auto_encrypt", () => {
    const error = new AgentError("connection-closed", { message: closed });
    assert.equal(tlsWarningFor(error, { usesTls: true, usesAutoEncrypt: true })?.code, "auto-encrypt-refused");
  });
});
