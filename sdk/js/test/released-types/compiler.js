// Compiles files that exist only in memory, as if they were in this package.

import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';

const PACKAGE = fileURLToPath(new URL('../..', import.meta.url)).replaceAll('\\', '/');

const OPTIONS = {
  strict: true,
  module: ts.ModuleKind.ESNext,
  moduleResolution: ts.ModuleResolutionKind.Bundler,
  target: ts.ScriptTarget.ES2022,
  lib: ['lib.es2022.d.ts', 'lib.dom.d.ts'],
  types: [],
};

/** Files on disk, which are parsed once for all programs. */
const parsed = new Map();

export const absolute = (path) => posix.join(PACKAGE, path);

/** `files` maps paths in the package to their text, and hides the same paths on disk. */
export function programOf(files, roots = Object.keys(files)) {
  const texts = new Map(Object.entries(files).map(([path, text]) => [absolute(path), text]));
  const disk = ts.createCompilerHost(OPTIONS, true);
  return ts.createProgram(roots.map(absolute), OPTIONS, {
    ...disk,
    directoryExists: undefined,
    fileExists: (path) => texts.has(path) || disk.fileExists(path),
    getSourceFile(path, version) {
      if (texts.has(path)) return ts.createSourceFile(path, texts.get(path), version, true);
      if (!parsed.has(path)) parsed.set(path, disk.getSourceFile(path, version));
      return parsed.get(path);
    },
  });
}

/** The errors in `files`, each with its source line. */
export function errorsIn(files) {
  const program = programOf(files);
  return Object.keys(files).flatMap((path) => {
    const file = program.getSourceFile(absolute(path));
    const all = [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)];
    return all.map(({ start, messageText }) => {
      const line = file.text.split('\n')[file.getLineAndCharacterOfPosition(start).line];
      return `${path}: ${line}\n  ${ts.flattenDiagnosticMessageText(messageText, '\n')}`;
    });
  });
}
