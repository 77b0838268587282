/** Names that an attacker may choose. */
export const hostile = {
  markup: `<img src=x onerror=alert(1)>"'<script>alert(2)</script>`,
  bidirectional: "invoice\u202Egnp.exe\u200B",
  long: "W".repeat(10_000),
};
