// A chat room for several people, with sign-in and pictures. Only `rooms.js` is not Firebase code.

import { initializeApp } from 'firebase/app';
import { GoogleAuthProvider, getAuth, onAuthStateChanged, signInWithPopup, signOut } from 'firebase/auth';
import { addDoc, collection, deleteDoc, initializeFirestore, limitToLast, onSnapshot, orderBy, query, serverTimestamp } from 'firebase/firestore';
import { deleteObject, getDownloadURL, getStorage, ref, uploadBytes } from 'firebase/storage';
import { createRoom, invite, ownedRoom } from './rooms.js';

/** @typedef {import('firebase/auth').User} User */

/** @param {string} id */
const element = (id) => /** @type {HTMLInputElement} */ (document.getElementById(id));

/** @param {{ message: string }} status */
function report({ message }) {
  element('status').textContent = message;
}

/**
 * Asks for a link and a name, unless this browser has a room.
 *
 * @returns {Promise<{ space: string, memberName: string, isNew?: boolean }>}
 */
async function chooseRoom() {
  const saved = localStorage.getItem('chat-room');
  if (saved && !location.hash) return JSON.parse(saved);
  element('link').value = location.hash && location.href;
  // The dev server gives everyone an account.
  if (location.hostname.endsWith('localhost')) element('link').placeholder = 'Leave empty to create a room';
  else element('link').required = true;
  element('join').hidden = false;
  await new Promise((resolve) => {
    element('join').onsubmit = (event) => resolve(event.preventDefault());
  });
  element('join').hidden = true;
  const [link, memberName] = [element('link').value.trim(), element('name').value.trim()];
  const isOwner = !link || link.includes('#signup=');
  report({ message: isOwner ? 'Creating the room…' : 'Joining…' });
  const space = isOwner ? await createRoom(link, memberName) : link;
  return { space, memberName, isNew: true };
}

/** @param {import('firebase/firestore').QueryDocumentSnapshot} message @param {User} user */
function bubble(message, user) {
  const { uid, name, text, picture } = message.data();
  const item = Object.assign(document.createElement('article'), { className: uid === user.uid ? 'own' : '' });
  item.append(Object.assign(document.createElement('b'), { textContent: name }), text);
  if (picture) {
    const image = item.appendChild(Object.assign(new Image(), { alt: `Picture from ${name}` }));
    image.onload = () => element('messages').lastElementChild?.scrollIntoView(false);
    // Another member wrote the path, so `ref` may throw.
    const load = async () => (image.src = await getDownloadURL(ref(getStorage(), picture)));
    load().catch(() => (image.alt = 'Picture unavailable'));
  }
  if (uid === user.uid) {
    const onclick = () => remove(message).catch(report);
    item.append(Object.assign(document.createElement('button'), { textContent: 'Delete', onclick }));
  }
  return item;
}

/** @param {import('firebase/firestore').QueryDocumentSnapshot} message */
async function remove(message) {
  const { picture } = message.data();
  await Promise.all([deleteDoc(message.ref), picture && deleteObject(ref(getStorage(), picture))]);
}

/** @param {User} user */
async function offerInvites({ uid }) {
  const room = await ownedRoom(uid);
  if (!room) return;
  element('invite').onclick = () => showInvite(room).catch(report);
  element('invite').hidden = false;
}

/** @param {string} room */
async function showInvite(room) {
  element('invite-link').value = await invite(room);
  element('invitation').hidden = false;
  element('invite-link').select();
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
  const messages = collection(initializeFirestore(app, room), 'messages');
  const signIn = () => signInWithPopup(getAuth(app), new GoogleAuthProvider());
  if (isNew) {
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
    for (const id of ['invite', 'invitation']) element(id).hidden = true;
    if (!user) return;
    offerInvites(user).catch(report);
    unsubscribe = onSnapshot(query(messages, orderBy('at'), limitToLast(200)), (snapshot) => render(snapshot, user), report);
    element('compose').onsubmit = (event) => {
      event.preventDefault();
      send(messages, user).catch(report);
    };
  });
}

start().catch(({ message }) => report({ message: `${message}. Reload to try again.` }));
