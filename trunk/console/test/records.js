// Contacts and events as a DAV client stores them.

import assert from 'node:assert/strict';

const component = (name, lines) => [`BEGIN:${name}`, ...lines, `END:${name}`];
const common = (id) => [`UID:${id}-0123456789abcdef`, 'X-KEPT:1'];
const text = (lines) => `${lines.join('\r\n')}\r\n`;

export const card = (name, ...lines) =>
  text(component('VCARD', ['VERSION:3.0', `FN:${name}`, 'N:;;;;', ...common(name), ...lines]));

/** Each of `parts` has the lines of one component. */
export function calendar(kind, id, ...parts) {
  const components = parts.flatMap((lines) => component(kind, [...common(id), ...lines]));
  return text(component('VCALENDAR', ['VERSION:2.0', ...components]));
}

/** Returns a function that reads a resource or, given a body, stores it. */
export async function davClient(pod) {
  const account = await pod.run('dav', 'add', 'client', '--contacts', '--calendars');
  const headers = { authorization: `Basic ${btoa(`${account.username}:${account.password}`)}` };
  return async (path, body) => {
    const url = new URL(`/dav/${path}`, account.url);
    const response = await fetch(url, { method: body ? 'PUT' : 'GET', headers, body });
    assert.ok(response.ok, `${path}: ${response.status}`);
    return response.text();
  };
}

export async function findRecord(pod, collection, title, ...flags) {
  const { documents } = await pod.run('data', 'query', collection, ...flags);
  return documents.find(({ fields }) => (fields.name ?? fields.title) === title);
}

/** Stores a card as earlier releases left it after its note, "secret", was cleared. */
export async function storeOutdated(pod, dav, name) {
  const content = card(name, 'NOTE:secret');
  await dav(`contacts/default/${name}.vcf`, content);
  const { path, fields } = await findRecord(pod, 'contacts', name);
  await pod.run('data', 'delete', path);
  const released = { note: undefined, davLayout: undefined, original: { v: 1, content, etag: '0', hash: '0' } };
  await pod.run('data', 'set', path, JSON.stringify({ ...fields, ...released }));
  const { vcard, original } = (await findRecord(pod, 'contacts', name)).fields;
  for (const copy of [vcard, original.content]) assert.match(copy, /secret/);
  return path;
}
