// Writes the software bill of materials with the library of OWASP's CycloneDX project. A scanner
// would not do: the lock file lacks embedded packages, and a bundle has no manifests.
import { Enums, Models, Serialize, Spec } from "@cyclonedx/cyclonedx-library";

/**
 * Returns the SBOM as CycloneDX 1.6 in JSON. `contents` maps the names of a release's files to
 * their components of inventory.mjs. Each names its files in the property "proconsul:file".
 */
export function formatSbom({ version, contents }) {
  const bom = new Models.Bom();
  const product = toCycloneDx({ name: "proconsul", version, license: "MIT" }, "");
  product.type = Enums.ComponentType.Application;
  bom.metadata.component = product;

  const byReference = new Map();
  for (const [file, components] of contents) {
    for (const component of components) {
      const reference = referenceOf(component);
      if (!byReference.has(reference)) byReference.set(reference, toCycloneDx(component, ""));
      byReference.get(reference).properties.add(new Models.Property("proconsul:file", file));
    }
  }
  for (const component of byReference.values()) {
    bom.components.add(component);
    product.dependencies.add(component.bomRef);
  }

  const serializer = new Serialize.JsonSerializer(new Serialize.JSON.Normalize.Factory(Spec.Spec1dot6));
  return `${serializer.serialize(bom, { sortLists: true, space: 2 })}\n`;
}

const referenceOf = ({ name, version }) => (version === undefined ? name : `${name}@${version}`);

function toCycloneDx({ name, version, license, isNpm, parts = [] }, referencePrefix) {
  const bomRef = referencePrefix + referenceOf({ name, version });
  const component = new Models.Component(Enums.ComponentType.Library, name, { version, bomRef });
  if (license !== undefined) component.licenses.add(new Models.LicenseExpression(license));
  // Scanners find advisories by this. Without a version, those of all releases would match.
  if (isNpm && version !== undefined) component.purl = `pkg:npm/${name.replace("@", "%40")}@${version}`;
  for (const part of parts) component.components.add(toCycloneDx(part, `${bomRef}|`));
  return component;
}
