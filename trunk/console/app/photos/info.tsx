// The dialogs that show a photo's details, and change captions and dates.

import { useState } from 'preact/hooks';
import { Field, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { entryLink } from '../files/entry.tsx';
import { joinPath } from '../files/names.ts';
import { usePod } from '../hooks/pod.ts';
import { count, size } from '../model/format.js';
import { Input } from '../records/editor.tsx';
import { Fact } from '../records/parts.tsx';
import { SharedMark } from '../share/mark.tsx';
import { listText } from '../share/people.ts';
import type { Context } from '../types.js';
import { correct, findCopies, spacesOf } from './copies.ts';
import { localTime, shifted } from './dates.ts';
import { DetailsIndex } from './details.ts';
import { type Photo, withMotion } from './photo.ts';

type Stored = ReturnType<DetailsIndex['get']>;

export async function showInfo(context: Context, photo: Photo) {
  const stored = (await DetailsIndex.of(photo.folder.backend, [photo.entry])).get(photo.entry);
  const { copies } = await findCopies(context.backend, [photo], true);
  const spaces = spacesOf(copies);
  openDialog(context, 'Details', (close) => <Info {...{ photo, stored, spaces, close }} />);
}

type DateProps = { hint: string; value: string; set(value: string): void; required?: boolean };

/** Its value is a local time, or empty. */
const DateField = ({ hint, value, set, required }: DateProps) => (
  <Field label="Date taken" hint={hint}>
    <input
      type="datetime-local"
      step={1}
      max="9999-01-01T00:00"
      {...{ value, required }}
      onInput={({ currentTarget: { value: typed } }) => set(typed && `${typed}:00`.slice(0, 19))}
    />
  </Field>
);

/** `spaces` names those that have a copy. */
type InfoProps = { photo: Photo; stored: Stored; spaces: string[]; close(): void };

function Info({ photo, stored, spaces, close }: InfoProps) {
  const { backend, monitor } = usePod();
  const { folder, entry, derived } = photo;
  const before = localTime(photo.taken);
  const [caption, setCaption] = useState(stored.caption);
  const [date, setDate] = useState(before);
  const save = async () => {
    const taken = date && shifted(photo.taken, before, date);
    if (caption !== stored.caption)
      await correct(backend, [photo], () => ({ caption: caption.trim() }));
    if (date !== before) await correct(backend, withMotion([photo]), () => ({ taken }));
    await monitor.refresh();
    close();
  };
  const facts = (
    <dl class="record-facts">
      <Fact label="File">
        <a href={entryLink(folder, entry)}>{joinPath(folder.name, entry.path)}</a>{' '}
        <SharedMark space={folder.place.space} />
      </Fact>
      <Fact label="Size">
        {size(entry.bytes) + (derived?.width ? ` · ${derived.width} × ${derived.height}` : '')}
      </Fact>
      <Fact label="People">{listText(stored.people)}</Fact>
    </dl>
  );
  if (!folder.place.writable) return facts;
  return (
    <Form submit="Save" onSubmit={save} onCancel={close}>
      <Input label="Caption" type="lines" value={caption} set={setCaption} />
      <DateField
        hint="The file does not change. Clear this to use the file’s own date."
        value={date}
        set={setDate}
      />
      {spaces.length > 0 && <p>Everyone in {listText(spaces)} sees this caption and date.</p>}
      {facts}
    </Form>
  );
}

export function changeDates(context: Context, photos: Photo[], onDone?: () => void) {
  const title = `Change the date of ${count(photos.length, 'item')}`;
  openDialog(context, title, (close) => <Dates {...{ photos, close, onDone }} />);
}

function Dates({ photos, close, onDone }: { photos: Photo[]; close(): void; onDone?(): void }) {
  const { backend, monitor } = usePod();
  const [earliest] = photos.map(({ taken }) => localTime(taken)).sort();
  const [date, setDate] = useState(earliest);
  const save = async () => {
    const dated = photos.flatMap((photo) =>
      withMotion([photo]).map((it) => ({ ...it, taken: photo.taken })),
    );
    await correct(backend, dated, ({ taken }) => ({ taken: shifted(taken, earliest, date) }));
    await monitor.refresh();
    close();
    onDone?.();
  };
  return (
    <Form submit="Save" onSubmit={save} onCancel={close}>
      <DateField
        hint="The date of the earliest. The others move by as much."
        required
        value={date}
        set={setDate}
      />
    </Form>
  );
}
