// Creates a room and its invites. This replaces a Firebase project's console and security rules.

import { Rhizome } from '@rhizome/sdk';

/** The storage that `firebase/firestore` uses by default. */
const STORAGE = 'rhizome-data';
const ROOM = 'Chat';

/** The collections of the project `chat`, by the app that stores them. */
const COLLECTIONS = {
  'firestore/chat/(default)': 'messages',
  'firebase-storage/chat': 'buckets/*/files',
};

/** @type {Promise<Rhizome> | undefined} */
let opening;
const open = () => (opening ??= Rhizome.open(STORAGE));

/**
 * Resolves with the room's id. After a failure, another call continues where this one stopped.
 * @param {string} signUpLink Not needed if this browser has an account, as under `npm run dev`.
 * @param {string} memberName
 */
export async function createRoom(signUpLink, memberName) {
  const { account, spaces } = await open();
  if (signUpLink) await account.signUp(signUpLink);
  const own = (await spaces.list()).find(({ role }) => role === 'owner');
  const name = `${ROOM} with ${memberName}`;
  const space = await (own ? spaces.open(own.id) : spaces.create(name, { memberName }));
  for (const [app, collection] of Object.entries(COLLECTIONS)) {
    await space.setRules(app, {
      [collection]: { author: 'uid', create: ['writers'], update: [], delete: ['author'] },
      default: {},
    });
  }
  return space.id;
}

/**
 * The id of the room in which the user has this uid, if they own it.
 * @param {string} uid
 */
export async function ownedRoom(uid) {
  const rooms = await (await open()).spaces.list();
  return rooms.find(({ member, role }) => member === uid && role === 'owner')?.id;
}

/** @param {string} room */
export async function invite(room) {
  const space = await (await open()).spaces.open(room);
  return space.invite({ baseUrl: location.origin + location.pathname });
}
