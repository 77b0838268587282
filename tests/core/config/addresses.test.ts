import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expandEmbeddedAddress } from "../../../core/config/addresses/addresses.ts";
import { expandTemplate } from "../../../core/config/addresses/sockaddr.ts";
import type { NetworkAddress } from "../../../core/ports/system.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { fc } from "../../support/property.ts";
import { root } from "../../support/system.ts";
import { configHost } from "./host.ts";

/** The machine on which tests/cases/config/addresses.txt was recorded. */
function recordedMachine(): readonly NetworkAddress[] {
  const common = { family: 4, internal: false } as const;
  const lo = { ...common, name: "lo", flags: ["up", "loopback"], hasDefaultRoute: false } as const;
  const eth0 = { ...common, name: "eth0", flags: ["up", "broadcast", "multicast"], hasDefaultRoute: true } as const;
  return [
    { ...lo, address: "127.0.0.1", prefixLength: 8 },
    { ...lo, address: "::1", prefixLength: 128 },
    { ...eth0, address: "192.0.2.2", prefixLength: 24 },
    { ...eth0, address: "fd00::2", prefixLength: 64 },
    { ...eth0, address: "fe80::fc:ff:fe00:1%eth0", prefixLength: 64 },
  ];
}

it("expandTemplate matches Consul's recorded results for address templates", () => {
  const file = join(root, "tests/cases/config/addresses.txt");
  const recorded = readFileSync(file, "utf8")
    .split("\n")
    .filter((line) => line.startsWith("{{"));
  const interfaces = recordedMachine;
  const found = recorded.map((line) => {
    const [template] = line.split("  =>") as [string];
    const expanded = expandTemplate(template, { interfaces });
    return `${template}  =>  ${expanded.kind === "text" ? expanded.text : `refused: ${expanded.error}`}`.trimEnd();
  });
  assert.deepEqual(found, recorded);
  assert.ok(recorded.length > 100);
});

it("GetDefaultInterfaces fails on a machine without a default route", () => {
  const expanded = expandTemplate('{{ GetDefaultInterfaces | attr "address" }}', {
    interfaces: () => recordedMachine().slice(0, 2),
  });
  assert.match(JSON.stringify(expanded), /no default route was found/);
});

describe("an address template", () => {
  const host = configHost({}, ["10.0.0.5", "8.8.8.8", "192.168.1.7", "fe80::1", "2600::9"]);
  const good: readonly (readonly [string, string])[] = [
    ["127.0.0.1", "127.0.0.1"],
    ["{{ GetPrivateIP }}", "10.0.0.5"],
    ["{{GetPrivateIPs}}", "10.0.0.5 192.168.1.7"],
    ["{{ GetPublicIP }}", "8.8.8.8"],
    ['{{ GetInterfaceIP "eth2" }}', "192.168.1.7"],
    ["{{ GetInterfaceIP `eth0` }} ::1", "10.0.0.5 ::1"],
    ['{{ GetInterfaceIP "nope" }}', ""],
    ['{{ GetAllInterfaces | include "network" "192.168.0.0/16" | attr "address" }}', "192.168.1.7"],
    ['{{ GetPrivateInterfaces | exclude "name" "eth0" | join "address" "," }}', "192.168.1.7"],
    ['{{ GetAllInterfaces | include "type" "ipv6" | include "flags" "forwardable" | join "address" " " }}', "2600::9"],
    ['{{ GetPrivateInterfaces | sort "-address" | limit 1 | attr "name" }}', "eth2"],
    ['{{- GetAllInterfaces | include "rfc" "6890" | offset 2 | attr "address" -}}', "192.168.1.7"],
    ['{{ . | include "network" "8.0.0.0/8" | attr "address" }}', "8.8.8.8"],
    ['{{ range GetPrivateInterfaces }}{{ attr "address" . }}:8301 {{ end }}', "10.0.0.5:8301 192.168.1.7:8301 "],
    ['{{ range $i, $a := GetPrivateInterfaces }}{{ if $i }},{{ end }}{{ $a | attr "address" }}{{ end }}', "10.0.0.5,192.168.1.7"],
    ['{{ with $all := GetPublicInterfaces }}{{ $all | attr "address" }}{{ end }}', "8.8.8.8"],
    ['{{ with GetInterfaceIP "none" }}{{ . }}{{ else }}{{ GetPrivateIP }}{{ end }}', "10.0.0.5"],
    ['{{ or (GetInterfaceIP "none") GetPrivateIP }}', "10.0.0.5"],
    ["{{ if eq (len .) 0 }}a{{ else if gt (len .) 9 }}b{{ else }}c{{ end }}", "c"],
    ['{{ $ip := "" }}{{ range . }}{{ if eq .Type "IPv4" }}{{ $ip = .NetIP }}{{ end }}{{ end }}{{ $ip }}', "192.168.1.7"],
    ['{{ printf "%s:%d" (index GetPrivateInterfaces 1).NetIP 8301 }}', "192.168.1.7:8301"],
  ];
  for (const [template, text] of good) {
    it(`address template ${template} expands to ${JSON.stringify(text)}`, () =>
      assert.deepEqual(expandTemplate(template, host), { kind: "text", text }));
  }

  for (const template of [
    "{{ zz }}",
    "{{ GetPrivateIP",
    "{{ GetAllInterfaces }}",
    "{{ range GetAllInterfaces }}{{ . }}{{ end }}",
    '{{ GetAllInterfaces | include "flags" "zz" | attr "address" }}',
    '{{ GetAllInterfaces | include "name" "(" | attr "address" }}',
    '{{ GetAllInterfaces | include "name" | attr "address" }}',
    '{{ GetAllInterfaces | offset 100 | attr "address" }}',
    '{{ GetAllInterfaces | math "address" "1" | attr "address" }}',
    '{{ GetPrivateIP | attr "address" }}',
    "{{ }}",
    "{{ ( }}",
    "{{ if true }}",
    "{{ end }}",
    "{{ $unknown }}",
    '{{ GetInterfaceIP "eth\\d" }}',
    "{{ range $ }}".repeat(20) + "{{ end }}".repeat(20),
    `{{ GetPrivateIP }}${" ".repeat(1024)}`,
  ]) {
    it(`expandTemplate rejects ${template.slice(0, 80)}`, () => assert.equal(expandTemplate(template, host).kind, "invalid"));
  }

  it("expandTemplate never throws on a random address template", async () => {
    await fc.assert(fc.property(fc.string(), (text) => void expandTemplate(`{{${text}}}`, host)));
  });
});

describe("a template within a longer text", () => {
  it("expandEmbeddedAddress expands embedded address templates with conditions and variables, and leaves others", () => {
    const errors: string[] = [];
    const filled = (text: string) => expandEmbeddedAddress("http", text, configHost(), errors);
    const lo = 'GetAllInterfaces | include "name" "lo"';
    assert.equal(filled(`http://{{ with ${lo} }}{{ attr "address" . }}{{ end }}:80/`), "http://127.0.0.1:80/");
    assert.equal(filled(`{{ $lo := ${lo} }}{{ attr "address" $lo }}`), "127.0.0.1");
    assert.equal(filled("{{ if .Other }}a{{ end }}"), "{{ if .Other }}a{{ end }}");
    assert.deepEqual(errors, []);
  });
});
