// Creates accounts for address books, calendars and file managers.

import { useState } from 'preact/hooks';
import { Card, Loaded, Notice, Row } from '../components/blocks.tsx';
import { mount } from '../components/bridge.tsx';
import { Button, Field, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { Check } from '../records/editor.tsx';
import { type Place, listPlaces } from '../share/places.ts';
import type { Context } from '../types.js';
import { PhoneAccess } from './phone-access.tsx';
import { type Account, Steps } from './steps.tsx';

export function davCard(context: Context) {
  const add = () => openDialog(context, 'Add an account', (close) => <Add close={close} />);
  const phones = () => openDialog(context, 'Phone access', () => <PhoneAccess />);
  return mount(
    context,
    <Card title="Contacts, calendars and files">
      <Row
        icon="calendar"
        title="Use them in other programs"
        detail="Thunderbird, iPhone, Android with DAVx5, and file managers"
      >
        <Button onClick={phones}>Phone access</Button>
        <Button icon="plus" onClick={add}>
          Add an account
        </Button>
      </Row>
    </Card>,
  );
}

function Add({ close }: { close: () => void }) {
  const { backend } = usePod();
  const [account, setAccount] = useState<Account>();
  const state = useLoad(() => listPlaces(backend), []);
  if (account) return <Steps account={account} close={close} />;
  return (
    <Loaded state={state}>
      {({ places, warnings }) => (
        <>
          {warnings.length > 0 && <Notice tone="warn">{warnings.join(' ')}</Notice>}
          <AccountForm places={places} created={setAccount} />
        </>
      )}
    </Loaded>
  );
}

type FormProps = { places: Place[]; created: (account: Account) => void };

function AccountForm({ places, created }: FormProps) {
  const { monitor } = usePod();
  const [name, setName] = useState('');
  const [contacts, setContacts] = useState(true);
  const [calendars, setCalendars] = useState(true);
  const [writes, setWrites] = useState(true);
  const [folders, setFolders] = useState<string[]>([]);
  const [place, setPlace] = useState(places[0]);
  const available = useLoad(async () => {
    const all = await place.backend.call('files.folders', {});
    return all.folders.filter((folder) => !folder.notes);
  }, [place]);
  const choose = (index: number) => {
    setPlace(places[index]);
    setFolders([]);
  };
  const create = async () => {
    const access = { contacts, calendars, folders, read_only: !writes || !place.writable };
    const account = await place.backend.call('dav.add', { name: name.trim(), ...access });
    created({ ...account, hasFiles: folders.length > 0 });
    await monitor.refresh();
  };
  return (
    <Form submit="Create account" onSubmit={create}>
      <Field label="Name" hint="A new name for each account, such as iphone or iphone-family.">
        <input required value={name} onInput={(event) => setName(event.currentTarget.value)} />
      </Field>
      {places.length > 1 && (
        <Field label="Data">
          <select onChange={(event) => choose(event.currentTarget.selectedIndex)}>
            {places.map(({ space }) => (
              <option key={space?.id}>{space ? `Shared · ${space.name}` : 'Private'}</option>
            ))}
          </select>
        </Field>
      )}
      <Check label="Contacts" value={contacts} set={setContacts} />
      <Check label="Calendars" value={calendars} set={setCalendars} />
      <Loaded state={available}>
        {(all) =>
          all.map(({ id, name: folder }) => (
            <Check
              key={id}
              label={`Folder ${folder}`}
              value={folders.includes(id)}
              set={(on) => setFolders(on ? [...folders, id] : folders.filter((it) => it !== id))}
            />
          ))
        }
      </Loaded>
      {place.writable && <Check label="Allow changes" value={writes} set={setWrites} />}
    </Form>
  );
}
