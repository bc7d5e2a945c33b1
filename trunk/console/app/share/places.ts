// Where items live: in the user's private data, or in a space. Lists show the union.

import { OWN_APP } from '../model/documents.js';
import { allowingStale, hasCopy, inSpace } from '../model/spaces.js';
import type { Api, Backend, Ref, Space } from '../types.js';
import { listShares } from './shares.ts';

export interface Place {
  /** Absent for private data. */
  space?: Space;
  /** Reads and writes this place. */
  backend: Backend;
  writable: boolean;
  /** False for the private copy of a bound document or shared note, which its space lists. */
  shows(path: string, app?: string): boolean;
}

export const covers = (binding: Api['Binding'], { app, path }: Ref) =>
  !binding.unbinding && binding.app === app && `${path}/`.startsWith(`${binding.path}/`);

export const canWrite = (space: Space) =>
  space.state === 'active' && (space.role === 'owner' || space.role === 'writer');

/** The private place, then each space that this device can read. `warnings` names the others. */
export async function listPlaces(backend: Backend) {
  const [{ spaces, bindings }, shares] = await Promise.all([readSharing(backend), listShares(backend)]);
  const readable = spaces.filter(hasCopy);
  const served = bindings.filter((binding) => readable.some(({ id }) => id === binding.space));
  const merged = shares.flatMap(({ source, space, state }) => {
    const isMerged = state !== 'stalled' && readable.some((it) => it.id === space && canWrite(it));
    return source.kind === 'note' && isMerged ? [source.note] : [];
  });
  const places = [privatePlace(backend, served, new Set(merged)), ...readable.map((it) => spacePlace(backend, it))];
  const warnings = spaces
    .filter((space) => !hasCopy(space))
    .map(({ name }) => `Space ${name} is not available on this device.`);
  return { places, warnings };
}

/** Runs `load` in every place. A space that fails becomes a warning, and hides nothing else. */
export async function fromPlaces<T extends object>(
  backend: Backend,
  load: (place: Place) => Promise<T[]>,
): Promise<{ items: (T & { place: Place })[]; warnings: string[] }> {
  const { places, warnings } = await listPlaces(backend);
  const loadFrom = async (place: Place) => {
    const isShown = ({ path, app }: Partial<Ref>) => !path || place.shows(path, app);
    try {
      return (await load(place)).filter(isShown).map((item) => ({ ...item, place }));
    } catch (error) {
      if (!place.space || !(error instanceof Error)) throw error;
      warnings.push(`Space ${place.space.name} could not be read: ${error.message}`);
      return [];
    }
  };
  return { items: (await Promise.all(places.map(loadFrom))).flat(), warnings };
}

/** The place of one item. A bound document without its space has a read-only private copy. */
export async function placeOf(backend: Backend, id?: string, ref?: Ref): Promise<Place> {
  const { spaces, bindings } = await readSharing(backend);
  const wanted = id || (ref && bindings.find((binding) => covers(binding, ref))?.space);
  if (!wanted) return privatePlace(backend, []);
  const space = spaces.find((one) => one.id === wanted);
  if (space && hasCopy(space)) return spacePlace(backend, space);
  if (!id) return { ...privatePlace(backend, []), space, writable: false };
  if (!space) throw new Error('This is no longer shared with you.');
  throw new Error(`Space ${space.name} is not available on this device.`);
}

async function readSharing(backend: Backend) {
  const [{ spaces }, { bindings }] = await Promise.all([
    backend.call('space.list', {}),
    backend.call('space.bindings', {}),
  ]);
  return { spaces, bindings };
}

const privatePlace = (backend: Backend, served: Api['Binding'][], notes = new Set<string>()): Place => ({
  backend: allowingStale(backend),
  writable: true,
  shows: (path, app = OWN_APP) =>
    !(app === OWN_APP && notes.has(path)) && !served.some((binding) => covers(binding, { app, path })),
});

const spacePlace = (backend: Backend, space: Space): Place => ({
  space,
  backend: inSpace(backend, space.id),
  writable: canWrite(space),
  shows: () => true,
});
