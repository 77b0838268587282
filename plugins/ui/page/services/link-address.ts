/**
 * Fills the placeholders of a link on services, and encodes spaces and the like. Undefined unless
 * the result is a web address. The page Settings validates with this function, so every link that
 * it accepts is shown.
 */
export function expandLinkTemplate(
  template: string,
  { service, datacenter }: { service: string; datacenter: string },
): string | undefined {
  const filled = template.replace(/\{\{\s*([\w.]+)\s*\}\}/g, (_, name) =>
    encodeURIComponent(name === "Service.Name" ? service : name === "Datacenter" ? datacenter : ""),
  );
  return /^https?:\/\/[^\s/]+(\/|\?|#|$)/i.test(filled) && URL.canParse(filled) ? new URL(filled).href : undefined;
}
