// Combines the `vcard` lines of contacts, to keep the properties that have no field.
//
// The pod adjusts the lines of the other properties to their fields.

import { listOf, textOf } from '../records/fields.ts';
import type { Fields } from '../types.js';

type Line = { group: string; name: string; parameters: string; value: string };

/** The properties of which a field holds the first line. */
const SINGLE = new Map(
  Object.entries({
    FN: 'name',
    N: 'nameParts',
    ORG: 'organization',
    TITLE: 'jobTitle',
    BDAY: 'birthday',
    NOTE: 'note',
  }),
);

/** The properties with one line for each entry of a field. */
const ENTRIES = new Map(
  Object.entries({ TEL: 'phones', EMAIL: 'emails', URL: 'urls', ADR: 'addresses' }),
);

/** These describe a card, or their field is complete without them. */
const OMITTED = ['VERSION', 'UID', 'REV', 'PRODID', 'NICKNAME', 'CATEGORIES'];

const ANNOTATION = /^X-(ABLABEL|ABADR|APPLE-SUB.*)$/;
const LINE = /^(?:([^.;:]+)\.)?([^;:]+)(;(?:"[^"]*"|[^:"])*)?:(.*)$/s;

/** Stands for the content of an entry of `attachments`. */
const ATTACHMENT = /rhizome-attachment:(\d+)$/;

const isVersion4 = ({ vcard }: Fields) => /^VERSION:4/im.test(textOf(vcard));

/** `combined` has the fields of the result, whose attachments are those of `contacts` in order. */
export function combineLines(contacts: Fields[], combined: Fields) {
  if (!contacts.some(({ vcard }) => vcard)) return '';
  const is4 = contacts.some(isVersion4);
  const result = [`VERSION:${is4 ? '4.0' : '3.0'}`];
  const seen = new Set<string>();
  let attachments = 0;
  for (const [index, fields] of contacts.entries()) {
    const lines = parse(textOf(fields.vcard));
    const keys = lines.map((line) => keyOf(line, lines, attachments));
    const kept = lines.filter((line, at) => {
      const field = SINGLE.get(line.name) ?? ENTRIES.get(line.name);
      if (OMITTED.includes(line.name) || (field && !(fields[field] && combined[field]))) {
        return false;
      }
      return isAnnotation(line) || !seen.has(keys[at]);
    });
    for (const line of kept) {
      const isOfGroup = (other: Line) => other.group === line.group && !isAnnotation(other);
      if (isAnnotation(line) && lines.some(isOfGroup) && !kept.some(isOfGroup)) continue;
      seen.add(keys[lines.indexOf(line)]);
      // Each card numbers its groups and attachments from the start.
      const group = line.group && `${line.group}${index > 0 ? `-${index}` : ''}.`;
      const { parameters, value } = is4 ? inVersion4(line) : line;
      const moved = value.replace(ATTACHMENT, (_, at) => `rhizome-attachment:${+at + attachments}`);
      result.push(`${group}${line.name}${parameters}:${moved}`);
    }
    attachments += listOf(fields.attachments).length;
  }
  return `${result.join('\n')}\n`;
}

const parse = (text: string): Line[] =>
  text.split(/\r?\n/).flatMap((line) => {
    const [, group = '', name, parameters = '', value] = LINE.exec(line) ?? [];
    return name ? { group: group.toUpperCase(), name: name.toUpperCase(), parameters, value } : [];
  });

const isAnnotation = ({ group, name }: Line) => group !== '' && ANNOTATION.test(name);

/** A line is left out if an earlier card has one with the same key. */
function keyOf(line: Line, lines: Line[], attachments: number) {
  const { group, name, parameters, value } = line;
  if (SINGLE.has(name) && lines.find((it) => it.name === name) === line) return name;
  if (ENTRIES.has(name)) return `${name} ${value.toLowerCase().replace(/^tel:|[\s()./-]/g, '')}`;
  const labels = lines.filter((it) => it.group === group && isAnnotation(it)).map((it) => it.value);
  return JSON.stringify([name, parameters, value, labels, ATTACHMENT.test(value) && attachments]);
}

/** Version 4.0 writes a photo or another file as a data URI. */
function inVersion4(line: Line): Line {
  if (!/;ENCODING=B/i.test(line.parameters)) return line;
  const type = /;TYPE=(?:image\/)?(\w+)/i.exec(line.parameters)?.[1].toLowerCase() ?? 'jpeg';
  const media = /^(PHOTO|LOGO)$/.test(line.name) ? `image/${type}` : 'application/octet-stream';
  const parameters = line.parameters.replace(/;(ENCODING|TYPE|VALUE)=[^;]*/gi, '');
  return { ...line, parameters, value: `data:${media};base64,${line.value}` };
}
