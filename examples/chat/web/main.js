// A chat room for several people, with sign-in and pictures. It imports only `firebase/*`.

import { initializeApp } from 'firebase/app';
import { GoogleAuthProvider, getAuth, onAuthStateChanged, signInWithPopup, signOut } from 'firebase/auth';
import { addDoc, collection, initializeFirestore, limitToLast, onSnapshot, orderBy, query, serverTimestamp } from 'firebase/firestore';
import { getDownloadURL, getStorage, ref, uploadBytes } from 'firebase/storage';

/** @typedef {import('firebase/auth').User} User */

/** @param {string} id */
const element = (id) => /** @type {HTMLInputElement} */ (document.getElementById(id));

/** @param {{ message: string }} status */
function report({ message }) {
  element('status').textContent = message;
}

/**
 * Asks for an invite link and a name, unless this browser has joined a room before.
 *
 * @returns {Promise<{ space: string, memberName: string, isNew?: boolean }>}
 */
async function chooseRoom() {
  const saved = localStorage.getItem('chat-room');
  if (saved && !location.hash) return JSON.parse(saved);
  element('link').value = location.hash && location.href;
  element('join').hidden = false;
  await new Promise((resolve) => {
    element('join').onsubmit = (event) => resolve(event.preventDefault());
  });
  element('join').hidden = true;
  return { space: element('link').value.trim(), memberName: element('name').value.trim(), isNew: true };
}

/** @param {import('firebase/firestore').QueryDocumentSnapshot} message @param {User} user */
function bubble(message, user) {
  const { uid, name, text, picture } = message.data();
  const item = Object.assign(document.createElement('article'), { className: uid === user.uid ? 'own' : '' });
  item.append(Object.assign(document.createElement('b'), { textContent: name }), text);
  if (picture) {
    const image = item.appendChild(Object.assign(new Image(), { alt: `Picture from ${name}` }));
    getDownloadURL(ref(getStorage(), picture)).then((url) => image.setAttribute('src', url), report);
  }
  return item;
}

/** @param {import('firebase/firestore').QuerySnapshot} snapshot @param {User} user */
function render(snapshot, user) {
  const list = element('messages');
  for (const { doc, oldIndex, newIndex } of snapshot.docChanges()) {
    const item = oldIndex < 0 ? bubble(doc, user) : list.removeChild(list.children[oldIndex]);
    if (newIndex >= 0) list.insertBefore(item, list.children.item(newIndex));
  }
  list.scrollTop = list.scrollHeight;
}

/** @param {import('firebase/firestore').CollectionReference} messages @param {User} user */
async function send(messages, { uid, displayName: name }) {
  const [text, file] = [element('text').value.trim(), element('picture').files?.[0]];
  if (!text && !file) return;
  element('text').form?.reset();
  try {
    const upload = file && (await uploadBytes(ref(getStorage(), `pictures/${crypto.randomUUID()}`), file));
    await addDoc(messages, { uid, name, text, picture: upload?.ref.fullPath ?? null, at: serverTimestamp() });
  } catch (error) {
    element('text').value ||= text;
    throw error;
  }
}

async function start() {
  const { isNew, ...room } = await chooseRoom();
  const app = initializeApp({ projectId: 'chat' });
  // The `space` setting is all that this app knows about Rhizome.
  const messages = collection(initializeFirestore(app, room), 'messages');
  const signIn = () => signInWithPopup(getAuth(app), new GoogleAuthProvider());
  if (isNew) {
    report({ message: 'Joining…' });
    await signIn();
    report({ message: '' });
    localStorage.setItem('chat-room', JSON.stringify(room));
    history.replaceState(null, '', location.pathname);
  }
  element('sign-in').onclick = () => signIn().catch(report);
  element('sign-out').onclick = () => signOut(getAuth(app)).catch(report);

  let unsubscribe = () => {};
  onAuthStateChanged(getAuth(app), (user) => {
    unsubscribe();
    element('messages').replaceChildren();
    element('user').textContent = user?.displayName ?? '';
    element('sign-in').hidden = Boolean(user);
    for (const id of ['sign-out', 'room']) element(id).hidden = !user;
    if (!user) return;
    unsubscribe = onSnapshot(query(messages, orderBy('at'), limitToLast(200)), (snapshot) => render(snapshot, user), report);
    element('compose').onsubmit = (event) => {
      event.preventDefault();
      send(messages, user).catch(report);
    };
  });
}

start().catch(({ message }) => report({ message: `${message}. Reload to try again.` }));
