// A guestbook as one writes it for Firestore. Nothing here knows of anything else.

import { initializeApp } from 'firebase/app';
import {
  collection,
  doc,
  getFirestore,
  increment,
  limit,
  onSnapshot,
  orderBy,
  query,
  serverTimestamp,
  writeBatch,
} from 'firebase/firestore';

const db = getFirestore(initializeApp({ projectId: 'guestbook' }));
const greetings = collection(db, 'greetings');
const totals = doc(db, 'totals/greetings');
const form = document.querySelector('form');

form.addEventListener('submit', async (event) => {
  event.preventDefault();
  const { name, text } = Object.fromEntries(new FormData(form));
  form.reset();
  await writeBatch(db)
    .set(doc(greetings), { name, text, at: serverTimestamp() })
    .set(totals, { count: increment(1) }, { merge: true })
    .commit();
});

onSnapshot(totals, (snapshot) => {
  document.querySelector('#count').textContent = snapshot.get('count') ?? 0;
});

onSnapshot(query(greetings, orderBy('at', 'desc'), limit(20)), (snapshot) => {
  document.querySelector('ol').replaceChildren(
    ...snapshot.docs.map((greeting) => {
      const { name, text, at } = greeting.data();
      const [item, time, who] = ['li', 'time', 'b'].map((tag) => document.createElement(tag));
      time.textContent = at?.toDate().toLocaleTimeString();
      who.textContent = `${name}: `;
      item.append(time, who, text);
      return item;
    }),
  );
});
