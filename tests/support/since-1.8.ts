/**
 * Where Consul 1.8.7 and 1.21 answer differently, we answer as 1.21 does, which tests/recordings
 * checks. A test that compares us with 1.8.7 removes these differences from both answers.
 */

/** Fields that only one of the two versions writes, with their values as patterns. */
const changedFields: Readonly<Record<string, string>> = {
  "consul-version": '"[^"]*"',
  read_replica: '"false"',
  ft_si: '"1"',
  "Mode|PeerName|ServiceSocketPath|Interval|Timeout": '""',
  "ExposedPort|Port|LocalBindPort": "0",
  "ServiceLocality|Config": "null",
};

/** A line break may be written as `\n`. */
const space = String.raw`(?:\s|\\n)*`;
const members = [
  ...Object.entries(changedFields).map(([names, value]) => `"(?:${names})": ?${value}`),
  // An agent names the datacenter of each of its services, as the last field.
  `"Datacenter": ?"\\w+"(?=${space}\\})`,
];
const member = `(?:${members.join("|")})`;
const changedMembers = new RegExp(`${member},${space}|,${space}${member}(?=${space}\\})`, "g");
const changedHeaders = /\nX-Consul-Query-Backend: \S+| X-Consul-Query-Backend=\S+/gi;
/** In the tables of commands. */
const changedCells = /,ft_si=1|, consul-version=\S+/g;

/** Takes an answer as text, with or without its headers. */
export function withoutChangesSince18(answer: string): string {
  const without = (text: string): string => text.replace(changedMembers, "");
  return without(without(answer)).replace(changedHeaders, "").replace(changedCells, "");
}
