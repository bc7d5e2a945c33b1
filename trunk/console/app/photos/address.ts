// Addresses in Photos.

import { link } from '../records/items.ts';
import { currentRoute } from '../ui/route.js';
import type { Album } from './albums.ts';
import { monthOf } from './dates.ts';
import { type Photo, keyOf } from './photo.ts';

export const viewLink = (view?: string) => link('photos', { view });

export const albumLink = ({ id, place }: Pick<Album, 'id' | 'place'>) =>
  link('photos', { album: id, space: place.space?.id });

/** The current grid with a photo open, or with none. */
export function photoLink(photo?: Photo) {
  const grid = Object.fromEntries(currentRoute().params);
  return link('photos', {
    ...grid,
    month: photo && monthOf(photo.taken),
    photo: photo && keyOf(photo),
  });
}
