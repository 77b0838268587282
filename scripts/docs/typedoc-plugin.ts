// Two changes to TypeDoc for which it has no option. TypeDoc is not in node_modules, because it
// needs TypeScript 6, so this file declares the parts of its API that it uses.

interface Application {
  readonly converter: { on(event: "resolveEnd", listener: (context: { project: Project }) => void): void };
  readonly logger: { validationWarning(message: string, ...location: unknown[]): void };
}

interface Project {
  readonly reflections: Record<number, { comment?: { blockTags: Tag[] } }>;
}

interface Tag {
  typeAnnotation?: string;
  content: { kind: "text"; text: string }[];
}

/** TypeDoc calls an object type without a name `__type`. */
const undocumentedInlineMember = /\.__type\..* does not have any documentation$/;

export function load({ converter, logger }: Application): void {
  converter.on("resolveEnd", ({ project }) => showErrorClasses(project));

  // The members of a type such as `{ host: string; port: number }` need no docstrings of their own.
  const warn = logger.validationWarning.bind(logger);
  logger.validationWarning = (message, ...location) => {
    if (!undocumentedInlineMember.test(message)) warn(message, ...location);
  };
}

/** The Markdown plugin would leave out the class in `@throws {ConsulError}`. */
function showErrorClasses({ reflections }: Project): void {
  const tags = new Set(Object.values(reflections).flatMap(({ comment }) => comment?.blockTags ?? []));
  for (const { typeAnnotation, content } of tags)
    if (typeAnnotation !== undefined) content.unshift({ kind: "text", text: `\`${typeAnnotation.slice(1, -1)}\`: ` });
}
