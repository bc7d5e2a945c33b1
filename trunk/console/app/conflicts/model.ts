// Turns a document's conflicts into choices. A choice writes exactly the value that it shows.

import { OWN_APP, newId } from '../model/documents.js';
import { PodError } from '../model/error.js';
import { fieldsOf, valueAt } from '../model/values.js';
import type { Api, Backend, Fields } from '../types.js';
import { linkTimes } from './records.ts';
import { combineLines, growsInto } from './text.js';

const HISTORY_MAX = 1000;
export const PRUNED = 'RZ-0108';

/** The time of a note's last save. */
export const EDITED = 'editedMs';

export type Conflict = Api['Contested'] & { app: string };

export interface Version {
  lost: Api['Lost'];
  /** `undefined` for a deletion. */
  value: unknown;
  /** `partial`: the history is gone, so `value` may be only what was typed. */
  source: 'conflict' | 'history' | 'partial';
}

/** The competing values of one field, or of the whole document if `field` is absent. */
export interface Choice {
  field?: string;
  current: unknown;
  others: Version[];
  /** The lines of all versions, if they are texts with lines. */
  combined?: string;
  /** The choices that this one also decides. */
  linked?: Choice[];
}

export async function readChoices(backend: Backend, conflict: Conflict): Promise<Choice[]> {
  const { app, path, fields, lost } = conflict;
  const { entries } = lost.some((one) => needsHistory(conflict, one))
    ? await backend.call('data.history', { app, path, limit: HISTORY_MAX }).catch(noHistory)
    : { entries: [] };
  const all = await Promise.all(lost.map((one) => readVersion(backend, conflict, one, entries)));
  const fieldOf = (one: Version) => (fields ? (one.lost.field ?? undefined) : undefined);
  const choices = [...new Set(all.map(fieldOf))].map((field) => {
    const current = field ? valueAt(fields, field) : (fields ?? undefined);
    const others = withoutDrafts(all.filter((version) => fieldOf(version) === field));
    const values = [current, ...others.map(({ value }) => value)];
    const hasLines =
      values.every((value) => typeof value === 'string') &&
      (field === 'body' || values.some((text) => text.includes('\n')));
    return { field, current, others, combined: hasLines ? values.reduce(combineLines) : undefined };
  });
  const isNote = app === OWN_APP && path.startsWith('notes/');
  return isNote ? linkRenames(choices) : linkTimes(conflict, choices);
}

/** Renaming a note also renames its file and sets its title property. */
function linkRenames(choices: Choice[]): Choice[] {
  const title = choices.find(({ field }) => field === 'title');
  const linked = choices.filter(({ field }) => field === 'path' || field === 'properties.title');
  if (!title || linked.length === 0) return choices;
  return [{ ...title, linked }, ...choices.filter((one) => one !== title && !linked.includes(one))];
}

/** A document whose only write was rejected has a conflict, but no history. */
function noHistory(error: unknown) {
  if (error instanceof PodError && error.code === 'not-found') return { entries: [] };
  throw error;
}

/** The pod lists only the inserted part of a losing edit, and one field of a deleted document. */
function needsHistory({ fields }: Conflict, { field, value, overwritten }: Api['Lost']) {
  const mayBeEdit = !overwritten && (typeof value === 'string' || Array.isArray(value));
  return Boolean(field) && (!fields || mayBeEdit);
}

async function readVersion(
  backend: Backend,
  conflict: Conflict,
  lost: Api['Lost'],
  history: Api['HistoryEntry'][],
): Promise<Version> {
  const [{ app, path }, { field, value }] = [conflict, lost];
  if (!field || !needsHistory(conflict, lost)) return { lost, value, source: 'conflict' };
  const event = history.find(
    (entry) => entry.yielded && entry.at_ms === lost.at_ms && entry.device === lost.device,
  )?.event;
  const seen = event && (await backend.call('data.version', { app, path, event }).catch(ifPruned));
  if (!seen || !seen.fields) {
    return { lost, value: conflict.fields ? value : { [field]: value }, source: 'partial' };
  }
  if (conflict.fields) return { lost, value: valueAt(seen.fields, field), source: 'history' };
  const whole = fieldsOf(seen.fields);
  // An overwritten text also has the edits that merged into it after its author saw it.
  if (lost.overwritten && typeof value === 'string' && field in whole) whole[field] = value;
  return { lost, value: whole, source: 'history' };
}

function ifPruned(error: unknown) {
  if (error instanceof PodError && error.id === PRUNED) return undefined;
  throw error;
}

/** Each save of a text loses separately. This drops those that a later save contains. */
function withoutDrafts(versions: Version[]) {
  const contains = (later: Version, draft: Version) =>
    [draft, later].every(({ source }) => source === 'history') &&
    later.lost.device === draft.lost.device &&
    isDraftOf(draft.value, later.value);
  return versions.filter((one, at) => !versions.slice(at + 1).some((it) => contains(it, one)));
}

function isDraftOf(draft: unknown, later: unknown): boolean {
  if (typeof draft === 'string' && typeof later === 'string') return growsInto(draft, later);
  const [parts, laterParts] = [Object.entries(fieldsOf(draft)), fieldsOf(later)];
  if (parts.length === 0) return JSON.stringify(draft) === JSON.stringify(later);
  return parts.every(([name, part]) => name === EDITED || isDraftOf(part, laterParts[name]));
}

export const canKeepBoth = ({ current, others }: Choice) =>
  current !== undefined && others.every(({ value }) => value !== undefined);

/** Resolves one choice. Fails without writing if the document has changed since it was listed. */
export async function resolve(
  backend: Backend,
  conflict: Conflict,
  choice: Choice,
  keep: Version | 'current' | 'both',
) {
  const [{ app, path }, { field, others, combined }] = [conflict, choice];
  const [now] = (await backend.call('conflict.list', { app, path })).documents;
  const state = (it?: Api['Contested']) => JSON.stringify([it?.fields, it?.lost]);
  if (state(now) !== state(conflict)) throw new Error('This has just changed. Compare it again.');
  const update = (fields: Fields) => backend.call('data.update', { app, path, fields });
  if (typeof keep === 'object') {
    if (keep.source !== 'history' && !choice.linked) {
      return backend.call('conflict.resolve', { app, path, take: keep.lost.id });
    }
    if (field) return update(assignments(choice, keep));
    return backend.call('data.set', { app, path, fields: keep.value });
  }
  if (keep === 'both') {
    if (combined !== undefined) return update(assignments({ ...choice, current: combined }));
    const ops = others.flatMap((version) => copyWith(conflict, choice, version));
    await backend.call('data.batch', { app, ops });
  }
  // Without `take`, the pod would also dismiss the conflicts of other fields.
  if (field && conflict.lost.some((it) => it.field !== field)) return update(assignments(choice));
  return backend.call('conflict.resolve', { app, path });
}

/** The field updates that store `version`, or else the current value. */
function assignments({ field = '', current, linked = [] }: Choice, version?: Version): Fields {
  const value = version ? version.value : current;
  const fields = { [field]: value === undefined ? { $delete: true } : value };
  const isSameAuthor = ({ lost }: Version) => lost.device === version?.lost.device;
  for (const it of linked) Object.assign(fields, assignments(it, it.others.findLast(isSameAuthor)));
  return fields;
}

function copyWith(original: Conflict, choice: Choice, version: Version): Api['Write'][] {
  const path = original.path.replace(/[^/]+$/, newId());
  if (!choice.field) return [{ op: 'create', path, fields: version.value }];
  return [
    { op: 'create', path, fields: original.fields },
    { op: 'update', path, fields: assignments(choice, version) },
  ];
}
