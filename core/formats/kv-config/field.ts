/** Reads from a JSON Schema which types and which fields a value may have. It validates nothing. */

/** The keywords that say something about types and fields. */
interface Keywords {
  readonly $ref?: string;
  readonly anyOf?: readonly unknown[];
  readonly oneOf?: readonly unknown[];
  readonly allOf?: readonly unknown[];
  readonly then?: unknown;
  readonly else?: unknown;
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, unknown>>;
  readonly patternProperties?: Readonly<Record<string, unknown>>;
  readonly additionalProperties?: unknown;
}

/** A place in a value, with every form that the schema allows there. `{}` allows anything. */
export interface Field {
  readonly forms: readonly Keywords[];
  /** Returns the forms of any part of the whole schema. */
  readonly formsOf: (schema: unknown) => readonly Keywords[];
}

export function rootField(root: unknown): Field {
  // All keys of a record have the same schema, and there can be thousands.
  const known = new Map<unknown, readonly Keywords[]>();
  const formsOf = (schema: unknown): readonly Keywords[] => {
    const forms = known.get(schema) ?? flatten(root, schema);
    known.set(schema, forms);
    return forms;
  };
  return { forms: formsOf(root), formsOf };
}

/**
 * Returns `undefined` if the schema lists the fields of `parent`, and says nothing about `name`.
 */
export function childField({ forms, formsOf }: Field, name: string): Field | undefined {
  const objects = forms.filter((form) => hasType(form, "object"));
  if (objects.length === 0) return { forms: [{}], formsOf };

  const schemas = objects.flatMap((form) => schemasOfChild(form, name));
  if (schemas.length === 0) return undefined;

  return { forms: schemas.flatMap(formsOf), formsOf };
}

/** The names that the schema lists, as opposed to those that a record allows. */
export function namesOf({ forms }: Field): ReadonlySet<string> {
  return new Set(forms.flatMap(({ properties = {} }) => Object.keys(properties)));
}

export function allowsType({ forms }: Field, type: "string" | "object"): boolean {
  return forms.some((form) => hasType(form, type));
}

/** Compares only the type, or the constants if the field has some. */
export function allowsValue({ forms }: Field, value: unknown): boolean {
  return forms.some((form) => {
    const constants = constantsOf(form);
    if (constants && Object(value) !== value) return constants.includes(value);

    return hasType(form, typeOf(value)) || (Number.isInteger(value) && hasType(form, "integer"));
  });
}

/** Keeps the members of a union whose constant fields, such as `kind`, pass the test. */
export function narrow(field: Field, fits: (name: string, constant: Field) => boolean): Field {
  const { formsOf } = field;
  if (field.forms.length === 1) return field;

  const forms = field.forms.filter(({ properties = {} }) =>
    Object.entries(properties).every(([name, schema]) => {
      const child = { forms: formsOf(schema), formsOf };
      return !child.forms.every(constantsOf) || fits(name, child);
    }),
  );

  // The validator has to see a wrong constant, in order to report it.
  return forms.some(({ properties }) => properties) ? { forms, formsOf } : field;
}

function schemasOfChild(form: Keywords, name: string): readonly unknown[] {
  const { properties, patternProperties = {}, additionalProperties } = form;
  if (properties && Object.hasOwn(properties, name)) return [properties[name]];

  const matches = Object.entries(patternProperties).filter(([pattern]) => new RegExp(pattern, "u").test(name));
  if (matches.length > 0) return matches.map(([, schema]) => schema);
  if (additionalProperties !== undefined) return [additionalProperties];

  return properties ? [] : [true];
}

/**
 * Flattens references, unions and intersections. `false` and a schema that was `seen` add no form.
 */
function flatten(root: unknown, schema: unknown, seen = new Set<unknown>()): readonly Keywords[] {
  if (schema === false) return [];
  if (typeof schema !== "object" || schema === null) return [{}];
  if (seen.has(schema)) return [];
  seen.add(schema);

  const own: Keywords = schema;
  const referenced = own.$ref === undefined ? [] : [resolve(root, own.$ref)];
  const conditional = [own.then, own.else].filter((part) => part !== undefined);
  const intersected = [...referenced, ...conditional, ...(own.allOf ?? [])].map((part) => [part]);
  const unions = [own.anyOf, own.oneOf, ...intersected].filter((union) => union !== undefined);
  const parts = [[own], ...unions.map((union) => union.flatMap((member) => flatten(root, member, seen)))];

  // All parts apply at once, so one that allows anything adds nothing.
  const forms = parts.filter((part) => part.some(isSpecific)).flat();
  const allowsAnything = forms.length === 0 && parts.every((part) => part.length > 0);
  return allowsAnything ? [{}] : forms;
}

/** Follows a JSON Pointer such as `#/$defs/port`. Any other reference allows anything. */
function resolve(root: unknown, reference: string): unknown {
  const [start, ...segments] = reference.split("/");
  let schema = start === "#" ? root : undefined;
  for (const segment of segments) {
    const name = decodeURIComponent(segment).replaceAll("~1", "/").replaceAll("~0", "~");
    schema = Object(schema)[name];
  }

  return schema;
}

function isSpecific(form: Keywords): boolean {
  const fields = form.properties ?? form.patternProperties ?? form.additionalProperties;
  return (form.type ?? constantsOf(form) ?? fields) !== undefined;
}

function constantsOf(form: Keywords): readonly unknown[] | undefined {
  return "const" in form ? [form.const] : form.enum;
}

function hasType(form: Keywords, type: string): boolean {
  const types = constantsOf(form)?.map(typeOf) ?? form.type ?? type;
  return Array.isArray(types) ? types.includes(type) : types === type;
}

function typeOf(value: unknown): string {
  if (value === null) return "null";
  return Array.isArray(value) ? "array" : typeof value;
}
