// Notes that 0.2.0 or earlier imported from Keep's trash. They exist, but count as deleted.

import type { Backend } from '../types.js';

export async function listTrashed(backend: Backend) {
  const where = [{ field: 'trashed', op: '==' as const, value: true }];
  return (await backend.call('data.query', { collection: 'notes', where })).documents;
}

export const untrash = (backend: Backend, path: string) =>
  backend.call('data.update', { path, fields: { trashed: { $delete: true } } });
