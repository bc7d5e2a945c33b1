// Turns a release's declarations into a program that uses all of them.
//
// Assigning the old module type to the new one would be too lax for methods, whose parameters are
// bivariant, and too strict for classes that gained members. Instead, the program calls each
// signature, reads each property and constructs each plain type. Public names in it refer to
// today's package, as they do in an upgraded app.

import { posix } from 'node:path';
import ts from 'typescript';
import { absolute, programOf } from './compiler.js';

/** Interfaces that only the SDK implements. Like classes, they may gain required members. */
const HANDLES = ['Account', 'Cluster', 'Space'];

/**
 * Comparing these overflows the compiler's stack, so their members only have to exist. The
 * release's `test/types/schema.ts` checks their types with a real schema.
 */
const INFERRED = ['TypedCollection', 'TypedDatabase', 'TypedDocumentRef', 'TypedQuery'];

/** Options that apps only pass in. They may accept more values. */
const WIDENED = ['FirestoreSettings.downloadUrls'];

const SAMPLE_DOCUMENT = '{ title: string; tags?: string[]; nested: { count: number } }';
const PRELUDE = 'declare function given<T>(): T;';

/** Results must not become narrower either: `let` infers their type, and is assigned later. */
const yields = (expression, type) => {
  return `const read: ${type} = ${expression}; let kept = ${expression}; kept = given<${type}>();`;
};

const printer = ts.createPrinter({ removeComments: true });
const text = (node) => {
  return printer.printNode(ts.EmitHint.Unspecified, node, node.getSourceFile()).replace(/\s+/g, ' ');
};
const has = (node, flag) => (ts.getCombinedModifierFlags(node) & ts.ModifierFlags[flag]) !== 0;
const angled = (items) => (items?.length ? `<${items.join(', ')}>` : '');
const typeParameters = (node) => angled(node.typeParameters?.map(text));
const typeArguments = (node) => angled(node.typeParameters?.map(({ name }) => name.text));

/** Returns the program's files, by path under `folder`. */
export function usageOf(release, folder) {
  const manifest = JSON.parse(release['package.json']);
  const inFolder = (path) => `${folder}/${path}`;
  const files = Object.entries(release).map(([path, source]) => [inFolder(path), source]);
  const entries = Object.values(manifest.exports).flatMap(({ types }) => types ?? []);
  const program = programOf(Object.fromEntries(files), entries.map(inFolder));
  const checker = program.getTypeChecker();
  const fileAt = (path) => program.getSourceFile(absolute(inFolder(path)));
  const exported = exportsOf(manifest, checker, fileAt);
  return Object.fromEntries(Object.keys(release).filter(fileAt).map((path) => {
    const lines = fileAt(path).statements.flatMap((node) => useStatement(node, exported, checker));
    // Overloads repeat their import.
    return [inFolder(path.replace('.d.ts', '.ts')), [PRELUDE, ...new Set(lines)].join('\n')];
  }));
}

/** For each public declaration, the entry points and names that export it. */
function exportsOf(manifest, checker, fileAt) {
  const exported = new Map();
  for (const [subpath, { types }] of Object.entries(manifest.exports)) {
    if (!types) continue;
    const entry = posix.join(manifest.name, subpath);
    for (const symbol of checker.getExportsOfModule(checker.getSymbolAtLocation(fileAt(types)))) {
      const target = symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
      const isTypeOnly = symbol.declarations.some(ts.isTypeOnlyExportDeclaration);
      const place = { entry, name: symbol.name, isValue: target.valueDeclaration && !isTypeOnly };
      for (const node of target.declarations) {
        exported.set(node, [...(exported.get(node) ?? []), place]);
      }
    }
  }
  return exported;
}

function useStatement(statement, exported, checker) {
  const nodes = statement.declarationList?.declarations ?? [statement];
  return nodes.flatMap((node) => {
    if (!exported.has(node)) return text(statement);
    const name = node.name.text;
    const uses = exported.get(node).flatMap((place, at) => {
      const local = at === 0 ? name : `${name}_${at}`;
      return [
        `import { ${place.name} as ${local} } from '${place.entry}';`,
        ...(place.isValue ? useValue(node, local) : []),
        ...useType(node, local, checker),
      ];
    });
    return [...uses, `export { ${name} };`];
  });
}

function useValue(node, name) {
  if (ts.isFunctionDeclaration(node)) return calls(node, name);
  if (ts.isVariableDeclaration(node)) {
    return [`{ const read: ${text(node.type ?? node.initializer)} = ${name}; }`];
  }
  if (!ts.isClassDeclaration(node)) return [];
  const uses = membersOf(node).flatMap((member) => {
    if (has(member, 'Static')) return useMember(member, name);
    return ts.isConstructorDeclaration(member) ? calls(member, `new ${name}`, node) : [];
  });
  return [`given<object>() instanceof ${name};`, ...uses];
}

function useType(node, name, checker) {
  if (ts.isFunctionDeclaration(node) || ts.isVariableDeclaration(node)) return [];
  const self = `self: ${name}${typeArguments(node)}`;
  const scope = ts.isTypeAliasDeclaration(node) ? samplesFor(node) : typeParameters(node);
  const withSelf = (use) => `{ ${scope}(${self}) => { ${use} }; }`;
  const members = membersOf(node).filter((member) => member.name && !has(member, 'Static'));
  if (ts.isClassDeclaration(node)) {
    const bases = privateBaseOf(node) ? [] : (node.heritageClauses?.[0].types ?? []);
    const upcasts = bases.map((base) => `const base: ${text(base)} = self;`);
    return [...upcasts, ...members.flatMap((member) => useMember(member, 'self'))].map(withSelf);
  }
  if (INFERRED.includes(name)) {
    const properties = checker.getTypeAtLocation(node.name).getProperties();
    return properties.map((one) => withSelf(`self${checker.symbolToString(one).replace(/^\b/, '.')};`));
  }
  const copy = text(node).replace(/^(?:export )?(\w+) \w+/, `$1 Released${name}`);
  const methods = members.filter(ts.isMethodSignature).flatMap((one) => useMember(one, 'self'));
  return [copy, ...[...methods, ...compare(node, `Released${name}`, checker)].map(withSelf)];
}

/** The compiler cannot compare conditional types while they are generic. */
function samplesFor({ typeParameters = [] }) {
  const sample = ({ constraint }) => (constraint ? text(constraint) : SAMPLE_DOCUMENT);
  return typeParameters.map((one) => `type ${one.name.text} = ${sample(one)}; `).join('');
}

/** Reads `self` as the released type, and assigns a value of that type to it. */
function compare(node, copy, checker) {
  const [type, released] = [checker.getTypeAtLocation(node.name), copy + typeArguments(node)];
  const isObject = ts.isInterfaceDeclaration(node) || ts.isTypeLiteralNode(node.type)
    || ts.isIntersectionTypeNode(node.type);
  const properties = isObject ? type.getProperties() : [];
  const isCalled = ({ valueDeclaration: one }) => one?.parent === node && ts.isMethodSignature(one);
  const reads = properties.filter((one) => !isCalled(one)).map(({ name: key }) => {
    const isWidened = WIDENED.includes(`${node.name.text}.${key}`);
    return `const read: ${isWidened ? 'unknown' : `${released}['${key}']`} = self['${key}'];`;
  });
  if (properties.length === 0) reads.push(`const read: ${released} = self;`);
  return HANDLES.includes(node.name.text) ? reads : [...reads, `self = given<${released}>();`];
}

function privateBaseOf(node) {
  const name = node.heritageClauses?.[0].types[0].expression.text;
  return node.parent.statements.find((one) => {
    return ts.isClassDeclaration(one) && one.name.text === name && !has(one, 'Export');
  });
}

/** The public members, including those of a base class that is not exported. */
function membersOf(node) {
  const base = privateBaseOf(node);
  const all = [...(node.members ?? []), ...(base ? membersOf(base) : [])];
  return all.filter((member) => !has(member, 'NonPublicAccessibilityModifier'));
}

function useMember(member, owner) {
  const access = owner + (ts.isIdentifier(member.name) ? '.' : '') + text(member.name);
  if (ts.isMethodDeclaration(member) || ts.isMethodSignature(member)) {
    return calls(member, member.questionToken ? `${access}!` : access);
  }
  const type = `(${text(member.type ?? member.initializer)})`;
  const isWritable = ts.isPropertyDeclaration(member) && !has(member, 'Readonly');
  const write = isWritable ? `${access} = given<${type}>();` : '';
  return [`{ ${yields(access, member.questionToken ? `${type} | undefined` : type)} ${write} }`];
}

/** Calls a signature with all its arguments, and with only the required ones. */
function calls(signature, callee, generic = signature) {
  const { parameters, type } = signature;
  const required = parameters.filter((one) => !one.questionToken && !one.dotDotDotToken);
  return [parameters, required].map((passed) => {
    const values = passed.map((one) => `${one.dotDotDotToken ? '...' : ''}given<${text(one.type)}>()`);
    const call = `${callee}${typeArguments(generic)}(${values.join(', ')})`;
    const result = type && (ts.isTypePredicateNode(type) ? 'boolean' : text(type));
    const body = result ? yields(call, result) : call;
    return `(${typeParameters(generic)}() => { ${body.replace(/\bthis\b/g, 'typeof self')} });`;
  });
}
