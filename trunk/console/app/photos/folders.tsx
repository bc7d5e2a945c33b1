// Which folders the timeline shows. Each browser remembers its own choice.

import { useState } from 'preact/hooks';
import { Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { type Folder, foldersIn } from '../files/folder.ts';
import { Check } from '../records/editor.tsx';
import { fromPlaces } from '../share/places.ts';
import { readPreference, storePreference } from '../shell/preference.ts';
import type { Context } from '../types.js';
import { SHARED_FOLDER } from './copies.ts';

/** Lists the folders for which the user reversed the default. */
const PREFERENCE = 'photo-folders';

/** Short, because a cookie holds the preference. */
const nameOf = ({ space = '', id }: Folder) => `${space.slice(-8)}.${id.slice(0, 8)}`;

const isShownByDefault = ({ notes, space, name }: Folder) =>
  !notes && !(space && name === SHARED_FOLDER);

export function timelineFilter() {
  const reversed = new Set(readPreference(PREFERENCE)?.split('_'));
  return (folder: Folder) => isShownByDefault(folder) !== reversed.has(nameOf(folder));
}

export async function chooseFolders(context: Context, onSaved: () => void) {
  const { items } = await fromPlaces(context.backend, foldersIn);
  openDialog(context, 'Folders in the timeline', (close) => (
    <Choice folders={items} {...{ close, onSaved }} />
  ));
}

function Choice({
  folders,
  close,
  onSaved,
}: {
  folders: Folder[];
  close(): void;
  onSaved(): void;
}) {
  const [shown, setShown] = useState(() => folders.map(timelineFilter()));
  const save = () => {
    const reversed = folders.filter((folder, at) => shown[at] !== isShownByDefault(folder));
    storePreference(PREFERENCE, reversed.map(nameOf).join('_'));
    onSaved();
    close();
  };
  return (
    <Form submit="Save" onSubmit={save} onCancel={close}>
      <div class="file-choices">
        {folders.map(({ name, place: { space } }, at) => (
          <Check
            key={at}
            label={space ? `${name} (shared with ${space.name})` : name}
            value={shown[at]}
            set={(value) => setShown(shown.with(at, value))}
          />
        ))}
      </div>
      {folders.length === 0 && <p>You have no folders yet.</p>}
    </Form>
  );
}
