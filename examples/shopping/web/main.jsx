// What a household has to buy, shop by shop, with React.

import { Rhizome, RhizomeError, increment } from '@rhizome/sdk';
import { useQuery, useSyncStatus, useText } from '@rhizome/sdk/react';
import { Suspense, use, useEffect, useState } from 'react';
import { createRoot } from 'react-dom/client';

const opened = Rhizome.open('shopping');

function App() {
  const rhizome = use(opened);
  const db = rhizome.connect('org.example.shopping');
  const [shop, choose] = useState('Market');
  return (
    <>
      <header>
        <h1>Shopping</h1>
        <Saved status={useSyncStatus(rhizome)} />
      </header>
      <nav>
        {['Market', 'Bakery', 'Chemist'].map((name) => (
          <Shop key={name} things={db.collection('things')} name={name} isOpen={name === shop} choose={choose} />
        ))}
      </nav>
      <List key={shop} db={db} shop={shop} />
    </>
  );
}

/** How far the list has travelled, or what was not written. */
function Saved({ status }) {
  const [refused, tell] = useState();
  useEffect(() => {
    // Nobody below waits for what is written, so this hears of it, until somebody clicks or presses Enter again.
    const hear = ({ reason }) => reason instanceof RhizomeError && tell(reason);
    const forget = () => tell();
    addEventListener('unhandledrejection', hear);
    addEventListener('click', forget);
    return () => {
      removeEventListener('unhandledrejection', hear);
      removeEventListener('click', forget);
    };
  }, []);
  if (status?.removed) return <small role="alert">This device was removed and can no longer save changes.</small>;
  if (refused) return <small role="alert">Not saved: {refused.message}; {refused.hint}</small>;
  if (!status) return null;
  return <small>{status.settled ? 'saved' : 'saved here, not confirmed by your other devices yet'}</small>;
}

/** A shop, and how much is to buy there. */
function Shop({ things, name, isOpen, choose }) {
  const { docs } = useQuery(things.where('shop', '==', name).where('bought', '==', false));
  return (
    <button aria-pressed={isOpen} onClick={() => choose(name)}>
      {name} {docs.length > 0 && <b>{docs.length}</b>}
    </button>
  );
}

function List({ db, shop }) {
  const things = db.collection('things');
  const { docs, isLoading, error } = useQuery(things.where('shop', '==', shop).orderBy('at'));
  // Several people may write it at once.
  const note = useText(db.doc(`notes/${shop}`), 'text');
  if (isLoading) return null;

  function add(form) {
    things.add({ name: form.get('name'), shop, count: 1, bought: false, at: new Date() });
  }
  return (
    <>
      {error && <p role="status">This list has stopped updating: {error.message}</p>}
      <ul>{docs.map((doc) => <Thing key={doc.id} doc={doc} />)}</ul>
      <form action={add}>
        <input name="name" placeholder={`What do we need from the ${shop.toLowerCase()}?`} required autoFocus />
        <button>Add</button>
      </form>
      <textarea ref={note} placeholder="Add a note…" aria-label="Note" />
    </>
  );
}

function Thing({ doc: { ref, data } }) {
  const { name, count, bought } = data;
  return (
    <li className={bought ? 'bought' : ''}>
      <label>
        <input type="checkbox" checked={bought} onChange={() => ref.update({ bought: !bought })} />
        {name}
      </label>
      <button title="One less" disabled={count < 2} onClick={() => ref.update({ count: increment(-1) })}>−</button>
      <output>{count}</output>
      <button title="One more" onClick={() => ref.update({ count: increment(1) })}>+</button>
      <button title="Remove" onClick={() => ref.delete()}>×</button>
    </li>
  );
}

createRoot(document.querySelector('main')).render(
  <Suspense fallback={<header><h1>Shopping</h1><small>opening…</small></header>}>
    <App />
  </Suspense>,
);
