// Compares a note with its history to find joined words.

import { PRUNED } from '../../conflicts/model.ts';
import { PodError } from '../../model/error.js';
import { fieldsOf } from '../../model/values.js';
import type { Backend, Ref } from '../../types.js';
import { asText } from '../catalog/entry.ts';
import { normalize } from '../editing/changes.ts';
import { type Wording, findOverlaps } from './find.ts';

const CHANGES_READ = 100;

export async function readOverlaps(backend: Backend, ref: Ref, merged: string) {
  const { entries } = await backend.call('data.history', { ...ref, limit: CHANGES_READ });
  const edits = entries.filter(({ fields }) => 'body' in fieldsOf(fields));
  const latest = edits.filter((it) => it === edits.find(({ device }) => device === it.device));
  if (latest.length < 2) return [];
  const saved: Wording[] = [];
  for (const { device, event } of latest) {
    try {
      const { fields } = await backend.call('data.version', { ...ref, event: `seen:${event}` });
      const text = normalize(asText(fieldsOf(fields).body));
      if (text === merged) return [];
      saved.push({ device, text });
    } catch (error) {
      if (error instanceof PodError && error.id === PRUNED) return [];
      throw error;
    }
  }
  return findOverlaps(merged, saved);
}
