// Lists the public names of a copy of the package, as declared and as found at run time.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import ts from 'typescript';

/**
 * Maps `declared ENTRY NAME` and `runtime ENTRY NAME` to the members of that export. Members that
 * the declarations omit are internal.
 */
export async function surface(folder) {
  const { exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const files = Object.values(exports).map(({ types }) => types && join(folder, types)).filter(Boolean);
  const program = ts.createProgram(files, { lib: ['lib.es5.d.ts'], types: [], module: ts.ModuleKind.NodeNext });
  const checker = program.getTypeChecker();
  const names = (type) => checker.getPropertiesOfType(type).map(({ name }) => name).filter((name) => /^(?!prototype$)[a-z]/i.test(name));
  const found = {};
  for (const [entry, paths] of Object.entries(exports).filter(([, { types }]) => types)) {
    const module = paths.default.endsWith('.js') ? await import(pathToFileURL(join(folder, paths.default))) : {};
    for (const name of Object.keys(module)) found[`runtime ${entry} ${name}`] = [];
    const file = checker.getSymbolAtLocation(program.getSourceFile(join(folder, paths.types)));
    for (const exported of checker.getExportsOfModule(file)) {
      const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      const value = module[exported.name];
      const members = [
        ...names(checker.getDeclaredTypeOfSymbol(symbol)).map((name) => [name, name in Object(value?.prototype)]),
        ...names(checker.getTypeOfSymbol(symbol)).map((name) => [`static ${name}`, name in Object(value)]),
      ];
      found[`declared ${entry} ${exported.name}`] = members.map(([name]) => name);
      found[`runtime ${entry} ${exported.name}`]?.push(...members.filter(([, exists]) => exists).map(([name]) => name));
    }
  }
  return found;
}
