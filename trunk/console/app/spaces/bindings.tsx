// The user's own collections and documents that are bound to a space.

import { useState } from 'preact/hooks';
import { Card, Loaded, Notice, Row } from '../components/blocks.tsx';
import { mount } from '../components/bridge.tsx';
import { Button, Field, Form, SearchBox } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { useLive, useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { appName, findDocument, listCollections } from '../model/documents.js';
import { count } from '../model/format.js';
import { allowingStale } from '../model/spaces.js';
import { titleOf } from '../model/values.js';
import { confirmAction } from '../share/confirm.tsx';
import { everyoneIn } from '../share/people.ts';
import type { Api, Backend, Context, Methods, Space } from '../types.js';
import { bullets } from '../ui/blocks.js';
import { dialog } from '../ui/dialog.js';

const CHOICES_MAX = 50;

type Collection = Awaited<ReturnType<typeof listCollections>>[number];

export const bindings = (context: Context, id: string) => mount(context, <Bindings id={id} />);

function Bindings({ id }: { id: string }) {
  const context = usePod();
  const { backend } = context;
  const state = useLive(async () => {
    const all = (await backend.call('space.bindings', {})).bindings.filter((it) => it.space === id);
    return Promise.all(all.map(async (it) => ({ ...it, title: await nameOf(backend, it) })));
  }, [id]);
  const share = async () => {
    const space = await backend.call('space.show', { space: id });
    const collections = await listCollections(backend);
    openDialog(context, `Share with ${space.name}`, (close) => (
      <BindForm space={space} collections={collections} close={close} />
    ));
  };
  const row = (binding: Api['Binding'] & { title: string }) => (
    <Row
      key={`${binding.app} ${binding.path}`}
      icon="folder"
      title={binding.title}
      detail={binding.unbinding ? 'Stopping was interrupted; try again' : appName(binding.app)}
    >
      <Button label={`Stop sharing ${binding.title}`} onClick={() => unbind(context, binding)}>
        Stop sharing
      </Button>
    </Row>
  );
  const none = <p class="muted padded">Members can work on data that your apps already use.</p>;
  return (
    <Card title="Shared from your data" action={<Button onClick={share}>Share</Button>}>
      <Loaded state={state}>{(all) => (all.length > 0 ? all.map(row) : none)}</Loaded>
    </Card>
  );
}

async function nameOf(backend: Backend, { app, path }: Api['Binding']) {
  if (path.split('/').length % 2 === 1) return `all ${path}`;
  // The path still identifies a document that cannot be read.
  const found = await findDocument(allowingStale(backend), { app, path }).catch(() => null);
  return titleOf(found?.fields, path);
}

type BindProps = { space: Space; collections: Collection[]; close(): void };

function BindForm({ space, collections, close }: BindProps) {
  const context = usePod();
  const { backend, monitor } = context;
  const [{ collection, words, path }, choose] = useState({
    collection: undefined as Collection | undefined,
    words: '',
    path: '',
  });
  const reset = (to?: Collection, text = '') => choose({ collection: to, words: text, path: '' });
  const found = useLoad(() => findTitles(backend, collection, words.trim()), [collection, words]);
  const bind = async () => {
    if (!collection || !path) throw new Error('Choose what to share.');
    const request = { space: space.id, app: collection.app, path };
    const answer = await backend.call('space.bind', request);
    report(answer);
    close();
    offerWithheld(context, space, request, answer);
    await monitor.refresh();
  };
  const whole = `Everything: ${count(collection?.documents ?? 0, 'item')}, and all that you add`;
  return (
    <Form submit="Share" onSubmit={bind} onCancel={close}>
      <Field label="Collection">
        <select required onChange={(it) => reset(collections[it.currentTarget.selectedIndex - 1])}>
          <option value="">Choose…</option>
          {collections.map((one, at) => (
            <option key={at}>{`${appName(one.app)} / ${one.path}`}</option>
          ))}
        </select>
      </Field>
      {collection && collection.documents > CHOICES_MAX && (
        <SearchBox label="Find an item" value={words} onInput={(it) => reset(collection, it)} />
      )}
      <Loaded state={found}>
        {(titles) => (
          <Field label="What to share">
            <select
              required
              value={path}
              onChange={(event) => choose({ collection, words, path: event.currentTarget.value })}
            >
              <option value="">Choose…</option>
              {titles.map((one) => (
                <option key={one.path} value={one.path}>
                  {one.title || one.path}
                </option>
              ))}
              {collection && <option value={collection.path}>{whole}</option>}
            </select>
          </Field>
        )}
      </Loaded>
      <Notice tone="warn">
        {path === collection?.path && `${whole} later. `}
        Visible to {everyoneIn(space)}. Members keep their copy after you stop sharing.
      </Notice>
    </Form>
  );
}

/** The space had documents at the path already, so the user's own need an approval. */
function offerWithheld(
  context: Context,
  space: Space,
  request: Methods['space.bind']['request'],
  { withheld = [], digest }: Methods['space.bind']['answer'],
) {
  if (withheld.length === 0) return;
  const body = (
    <>
      <p>
        You now see the items of {space.name}. Your own stay private, and return when you stop
        sharing. If you share them too, they are visible to {everyoneIn(space)}:
      </p>
      <ul>
        {withheld.map((path) => (
          <li key={path}>{path}</li>
        ))}
      </ul>
    </>
  );
  const title = `Also share your ${count(withheld.length, 'item')}?`;
  confirmAction(context, { title, submit: 'Share them', body }, async () => {
    report(await context.backend.call('space.bind', { ...request, digest }));
  });
}

async function findTitles(backend: Backend, collection: Collection | undefined, words: string) {
  if (!collection) return [];
  const request = { app: collection.app, collection: collection.path, limit: CHOICES_MAX };
  if (words) return (await backend.call('data.search', { ...request, words })).documents;
  const { documents = [] } = await backend.call('data.ls', request);
  return documents.map(({ path, fields }) => ({ path, title: titleOf(fields, '') }));
}

export async function unbind(context: Context, binding: Api['Binding'], onDone?: () => void) {
  const { space, app, path } = binding;
  const title = `Stop sharing ${await nameOf(context.backend, binding)}?`;
  const body = 'The members’ changes are merged into your private copy. They keep their own copy.';
  confirmAction(context, { title, submit: 'Stop sharing', body }, async () => {
    report(await context.backend.call('space.unbind', { space, app, path }));
    onDone?.();
  });
}

function report({ collisions }: Methods['space.bind']['answer']) {
  if (collisions.length === 0) return;
  dialog('Both versions were kept').finish('These documents differed:', bullets(collisions));
}
