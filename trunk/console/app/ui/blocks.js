// The building blocks of a screen.

/** @import { Api } from '../types.js' */
/** @import { Tone } from '../model/safety.js' */
/** @import { Child } from './dom.js' */
/** @import { IconName } from './icons.js' */
import { PodError } from '../model/error.js';
import { ago, capitalize, dateTime } from '../model/format.js';
import { h } from './dom.js';
import { icon } from './icons.js';

/** @type {(title: string, subtitle: string, ...children: Child[]) => HTMLElement} */
export const page = (title, subtitle, ...children) =>
  h('div.page.stack', h('div', h('h1', title), h('p.muted', subtitle)), children);

/** @type {(title: string, subtitle: Child, ...children: Child[]) => HTMLElement} */
export const splash = (title, subtitle, ...children) =>
  h('main.splash', h('img', { src: 'logo.svg', alt: '' }), h('h1', title), h('p.muted', subtitle), children);

/** @type {(title: string, body: Child, action?: Child) => HTMLElement} */
export const card = (title, body, action) =>
  h('section.card', h('div.card-head', h('h2', title), action), body);

/** @type {(name: IconName, title: Child, detail: Child, ...actions: Child[]) => HTMLElement} */
export function row(name, title, detail, ...actions) {
  const text = h('div.grow', h('strong', title), h('small', detail));
  return h('div.row', h('span.tile', icon(name)), text, h('div.actions', actions));
}

/** @type {(name: IconName, title: string, detail: string, ...actions: Child[]) => HTMLElement} */
export const empty = (name, title, detail, ...actions) =>
  h(
    'div.empty',
    h('span.tile', icon(name)),
    h('strong', title),
    h('p.muted', detail),
    h('div.actions', actions),
  );

/** @type {(text: string, tone?: Tone) => HTMLElement} */
export const badge = (text, tone = 'plain') => h(`span.badge.${tone}`, text);

/** @param {Api['Durability']} durability */
export function durabilityBadge(durability) {
  if (durability === 'local') return badge('Saved here', 'warn');
  // A device that is alone commits its own changes, so that level promises no second copy.
  return badge(durability === 'copied' ? 'Copied' : 'Saved');
}

/** @type {(tone: Tone, ...children: Child[]) => HTMLElement} */
export const notice = (tone, ...children) =>
  h(`div.notice.${tone}`, { role: tone === 'bad' && 'alert' }, icon(tone), h('div.grow', children));

/** @param {string[]} warnings */
export const warningNotices = (warnings) => warnings.map((text) => notice('warn', `${capitalize(text)}.`));

/** @param {unknown} error */
export function errorNotice(error) {
  const hint =
    error instanceof PodError &&
    error.hint &&
    h('details', h('summary', 'Details'), h('small', `${error.id} · Try: ${error.hint}`));
  return notice('bad', capitalize(error instanceof Error ? error.message : String(error)), hint);
}

/** @type {(label: string, value?: number, max?: number | null) => HTMLElement} */
export const progress = (label, value, max) =>
  h('label.progress', label, h('progress', max ? { value, max } : {}));

/** @param {number} ms */
export const time = (ms) => h('time', { title: dateTime(ms), 'data-ms': ms }, ago(ms));

export function refreshTimes() {
  for (const element of document.querySelectorAll('time'))
    if (element.dataset.ms) element.textContent = ago(Number(element.dataset.ms));
}

/** @param {string[]} items */
export const bullets = (items = []) =>
  h(
    'ul',
    items.map((item) => h('li', capitalize(item))),
  );

/** @param {Record<string, Child>} entries */
export const facts = (entries) =>
  h(
    'dl.facts',
    Object.entries(entries).map(([name, value]) => value && h('div', h('dt', name), h('dd', value))),
  );

/** @param {Record<string, string | number>} entries */
export const stats = (entries) =>
  h(
    'dl.stats',
    Object.entries(entries).map(([name, value]) => h('div', h('dt', name), h('dd', value.toLocaleString()))),
  );
