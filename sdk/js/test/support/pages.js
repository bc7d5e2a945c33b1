// The code in the user documentation: fenced blocks and inline spans, each with its location.

import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const ROOT = join(import.meta.dirname, '../../../..');

export const read = (path) => readFileSync(join(ROOT, path), 'utf8');

const FENCED = /^ *```(\S+)\n(.*?)^ *```$/gms;

/** The code of one page. An inline span has the language `inline`. */
export function snippets(page, text) {
  const at = (source, index) => ({ page, line: source.slice(0, index).split('\n').length });
  const blocks = text.matchAll(FENCED).map(({ 1: language, 2: code, index }) => ({ ...at(text, index), language, code }));
  const prose = text.replace(FENCED, (block) => block.replace(/[^\n]/g, ''));
  const spans = prose.matchAll(/(`+)(.+?)\1/gs).map(({ 2: code, index }) => {
    return { ...at(prose, index), language: 'inline', code: code.replace(/\s+/g, ' ') };
  });
  return [...blocks, ...spans];
}

/** The code of all pages that match `patterns`. */
export function snippetsOf(...patterns) {
  const pages = globSync(patterns, { cwd: ROOT }).sort();
  return pages.flatMap((page) => snippets(page, read(page)));
}

/** Pages for users and app developers. The changelog is not one: it names removed interfaces. */
export const USER_PAGES = [
  'README.md',
  'docs/{compatibility,consistency,limits,security}.md',
  'docs/{guide,explainer}/**/*.md',
  '{sdk,examples}/*/README.md',
  'examples/README.md',
];

export const located = ({ page, line }, problem) => `${page}:${line}: ${problem}`;
