// Reads the public API of the package with the TypeScript compiler.
import { relative, resolve } from "node:path";
import { libraryEntries, readManifest } from "../packaging/manifest.mjs";
import { portablePath } from "../setup/process.mjs";
import { ts } from "./typescript.mjs";

let entries;

/**
 * Returns the entries of package.json, each with its `name`, its `comment` and its `groups` of
 * exports. A line comment between the exports of an entry begins a group. An export is an object of
 * `describe`, and the same object wherever it appears.
 */
export function readEntries() {
  entries ??= compileEntries();
  return entries;
}

function compileEntries() {
  const { name } = readManifest();
  const { config } = ts.readConfigFile("tsconfig.json", ts.sys.readFile);
  const { options } = ts.convertCompilerOptionsFromJson(config.compilerOptions, resolve("."));
  const files = libraryEntries().map(({ source }) => resolve(source));
  const program = ts.createProgram(files, options);
  const checker = program.getTypeChecker();
  const known = new Map();
  const declared = (alias) => {
    const symbol = alias.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias;
    if (!known.has(symbol)) known.set(symbol, describe(symbol, checker, declared));
    return known.get(symbol);
  };
  return libraryEntries().map(({ subpath }, at) => {
    const source = program.getSourceFile(files[at]);
    const groups = exportGroups(source, checker).map((group) => ({ ...group, exports: group.exports.map(declared) }));
    return {
      name: name + subpath.slice(1),
      source,
      comment: withoutMarks(/^\/\*\*.*?\*\//s.exec(source.text)?.[0] ?? ""),
      groups,
    };
  });
}

function exportGroups(source, checker) {
  const exportsOf = (node) => checker.getExportsOfModule(checker.getSymbolAtLocation(node));
  const remaining = new Map(exportsOf(source).map((symbol) => [symbol.name, symbol]));
  const groups = [{ comment: "", exports: [] }];
  const take = (name) => {
    if (remaining.has(name)) groups.at(-1).exports.push(remaining.get(name));
    remaining.delete(name);
  };
  // The entry's own declarations come first, because they are its main functions.
  for (const [name, { declarations }] of remaining)
    if (declarations[0].getSourceFile() === source && !ts.isExportSpecifier(declarations[0])) take(name);
  for (const statement of source.statements.filter(ts.isExportDeclaration)) {
    const lines = source.text.slice(statement.pos, statement.getStart()).match(/(?<=\n\/\/ ).*/g);
    if (lines !== null) groups.push({ comment: lines.join(" "), exports: [] });
    const names = statement.exportClause?.elements.map(({ name }) => name.text);
    for (const name of names ?? exportsOf(statement.moduleSpecifier).map((symbol) => symbol.name)) take(name);
  }
  return groups.filter((group) => group.exports.length > 0);
}

const keywords = new Map([
  [ts.SyntaxKind.InterfaceDeclaration, "interface"],
  [ts.SyntaxKind.TypeAliasDeclaration, "type"],
  [ts.SyntaxKind.ClassDeclaration, "class"],
  [ts.SyntaxKind.FunctionDeclaration, "function"],
  [ts.SyntaxKind.VariableDeclaration, "const"],
]);

/** Undefined for a symbol that is not a top-level declaration of this project. */
function describe(symbol, checker, declared) {
  const nodes = symbol.declarations ?? [];
  const [first] = nodes;
  if (!keywords.has(first?.kind)) return undefined;
  const statement = ts.isVariableDeclaration(first) ? first.parent.parent : first;
  const file = portablePath(relative(".", first.getSourceFile().fileName));
  if (!ts.isSourceFile(statement.parent) || file.includes("node_modules") || file.endsWith(".d.ts")) return undefined;
  // The signature of an implementation is not public if there are overloads.
  const shown = nodes.length > 1 ? nodes.filter((node) => node.body === undefined) : nodes;
  return {
    name: symbol.name,
    keyword: keywords.get(first.kind),
    file,
    comment: commentOf(statement),
    node: first,
    unstableMembers: () => shown.flatMap(unstableMemberNames),
    text: () => shown.map((node) => declarationText(node, checker).replace(/^export /, "")).join("\n"),
    uses() {
      if (literalsOf(first, checker) !== undefined) return [];
      const used = shown.flatMap(typeNames).flatMap((name) => declared(checker.getSymbolAtLocation(name)) ?? []);
      return [...new Set(used)];
    },
  };
}

/**
 * Returns the strings of a type that is derived from a constant, such as `(typeof names)[number]`,
 * and otherwise undefined. Readers need the strings, and the constant is not public.
 */
function literalsOf(node, checker) {
  if (!ts.isTypeAliasDeclaration(node) || !/\btypeof\b/.test(node.type.getText())) return undefined;

  const type = checker.getTypeFromTypeNode(node.type);
  if (!type.isUnion() || !type.types.every((member) => member.isStringLiteral())) return undefined;
  return type.types.map(({ value }) => JSON.stringify(value)).sort();
}

/** The comment at the very top of a file without imports is about the file. */
export function commentOf(node) {
  const comment = node.jsDoc?.at(-1);
  const isApart = comment !== undefined && node.getSourceFile().text.startsWith("\n\n", comment.end);
  return comment === undefined || isApart ? "" : withoutMarks(comment.getText());
}

const withoutMarks = (comment) => comment.replace(/^\/\*\*\s*|\s*\*\/$/g, "").replace(/^ *\* ?/gm, "");

/** Such members are not promised. They stay in the .d.ts files, because others refer to them. */
const isUnstable = (node) => node.jsDoc?.some((comment) => comment.getText().includes("@unstable")) === true;

function unstableMemberNames(node) {
  if (isUnstable(node)) return [node.name?.getText() ?? "(signature)"];

  const names = [];
  ts.forEachChild(node, (child) => void names.push(...unstableMemberNames(child)));
  return names;
}

function withoutUnstableMembers(node) {
  const { text } = node.getSourceFile();
  let kept = "";
  let from = node.getStart();
  const visit = (child) => {
    if (!isUnstable(child)) return void ts.forEachChild(child, visit);
    kept += text.slice(from, child.pos);
    from = child.end;
  };
  ts.forEachChild(node, visit);
  return kept + text.slice(from, node.end);
}

export const isPublic = (member) =>
  !isUnstable(member) &&
  !(member.name !== undefined && ts.isPrivateIdentifier(member.name)) &&
  !(ts.getCombinedModifierFlags(member) & ts.ModifierFlags.Private);

/** The source of a declaration, without bodies, values and private members. */
function declarationText(node, checker) {
  const upTo = (end) => node.getSourceFile().text.slice(node.getStart(), end).trimEnd();
  const literals = literalsOf(node, checker);
  if (literals !== undefined) return `type ${node.name.text} =\n  | ${literals.join("\n  | ")};`;
  if (ts.isClassDeclaration(node)) {
    const members = node.members
      .filter(isPublic)
      .map((member) => [...(member.jsDoc ?? []).map((each) => each.getText()), declarationText(member, checker)].join("\n  "));
    return `${upTo(node.members.pos)}\n${members.map((member) => `  ${member}\n`).join("")}}`;
  }
  if (ts.isVariableDeclaration(node) || ts.isPropertyDeclaration(node)) {
    const type = node.type?.getText() ?? checker.typeToString(checker.getTypeAtLocation(node), node, inferredTypeFormat);
    return `${ts.isVariableDeclaration(node) ? "const " : ""}${upTo((node.questionToken ?? node.name).end)}: ${type};`;
  }
  return node.body === undefined ? withoutUnstableMembers(node) : `${upTo(node.body.getStart())};`;
}

const inferredTypeFormat = ts.TypeFormatFlags.NoTruncation | ts.TypeFormatFlags.UseAliasDefinedOutsideCurrentScope;

/** The names of the types that the public part of a declaration mentions. */
function typeNames(node) {
  if (isUnstable(node) || (ts.isClassElement(node) && !isPublic(node))) return [];
  const own = referencedName(node);
  const names = own === undefined ? [] : [own];
  ts.forEachChild(node, (child) => {
    if (child !== node.body && child !== node.initializer) names.push(...typeNames(child));
  });
  return names;
}

function referencedName(node) {
  if (ts.isTypeReferenceNode(node)) return node.typeName;
  if (ts.isTypeQueryNode(node)) return node.exprName;
  if (ts.isImportTypeNode(node)) return node.qualifier;
  return ts.isExpressionWithTypeArguments(node) ? node.expression : undefined;
}
