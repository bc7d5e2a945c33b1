// Reads and edits a note's YAML front matter. No IO.

import { isMap, isScalar, parseDocument, stringify } from 'yaml';
import { fieldsOf } from '../../model/values.js';
import type { Fields } from '../../types.js';
import { asText } from '../catalog/entry.ts';

const FENCED = /^(---[ \t]*\r?\n)([^]*?)(?<=\n)((?:---|\.\.\.)\s*)$/;

function parse(frontMatter: string) {
  const [, open, source = '', close] = FENCED.exec(frontMatter || '---\n---\n') ?? [];
  const document = parseDocument(source, { logLevel: 'error' });
  const { contents, errors } = document;
  if (!open || errors.length > 0) return undefined;
  if (contents && (!isMap(contents) || contents.flow)) return undefined;
  try {
    const values = fieldsOf(JSON.parse(JSON.stringify(document.toJS())));
    return { open, source, close, values, pairs: contents?.items ?? [] };
  } catch {
    // Aliases are undefined, circular or too many.
    return undefined;
  }
}

/** Properties in another syntax, such as TOML, are shown as the importer read them. */
export function propertiesOf(fields: Fields) {
  const frontMatter = asText(fields.frontMatter);
  const parsed = parse(frontMatter);
  const imported = fieldsOf(fields.properties);
  return { values: parsed && frontMatter ? parsed.values : imported, isEditable: Boolean(parsed) };
}

/** Sets a property, or removes it if `value` is undefined. Other lines keep their bytes. */
export function withProperty(frontMatter: string, name: string, value: unknown) {
  const failure = new Error('Cannot change these properties here. Edit them in the file.');
  const parsed = parse(frontMatter);
  if (!parsed) throw failure;
  const { open, source, close, pairs } = parsed;
  const pair = pairs.find(({ key }) => isScalar(key) && String(key.value) === name);
  const from = pair?.key.range[0] ?? source.length;
  const to = pair ? source.indexOf('\n', (pair.value ?? pair.key).range[1] - 1) + 1 : from;
  const lines = value === undefined ? '' : stringify({ [name]: value }, { lineWidth: 0 });
  const insert = open.includes('\r') ? lines.replaceAll('\n', '\r\n') : lines;
  const edited = source.slice(0, from) + insert + source.slice(to);
  if (!parse(open + edited + close)) throw failure;
  return edited && open + edited + close;
}

export const isList = (name: string, value: unknown) =>
  Array.isArray(value) || ['tags', 'aliases'].includes(name);

const isNested = (value: unknown) => [value].flat().some((it) => it && typeof it === 'object');

/** A value as it is edited: one item a line, or YAML if it is nested. */
export const toInput = (value: unknown) =>
  isNested(value) ? stringify(value).trimEnd() : [value].flat().join('\n');

/** Reads an edited value. A property that held text stays text. */
export function fromInput(input: string, name: string, old: unknown): unknown {
  if (isNested(old)) {
    const document = parseDocument(input);
    if (document.errors.length > 0) throw document.errors[0];
    return document.toJS();
  }
  const scalar = (text: string) => {
    if (typeof [old].flat()[0] === 'string') return text;
    if (text === 'true' || text === 'false') return text === 'true';
    return Number.isFinite(Number(text)) && String(Number(text)) === text ? Number(text) : text;
  };
  if (!isList(name, old)) return scalar(input);
  return input.split('\n').map((line) => line.trim()).filter(Boolean).map(scalar);
}
