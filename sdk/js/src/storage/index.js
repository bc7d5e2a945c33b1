// A subset of `firebase/storage`. Files are stored in the app's pod and sync like its documents.

import { during } from '../during.js';
import { defaultApp } from '../firestore/instance.js';
import { downloadUrl, wrapFetch } from './downloads.js';
import { storageError } from './error.js';
import { Files } from './files.js';
import { listFolder, listPage } from './listing.js';
import { addApp } from './lookup.js';
import { UploadTask } from './upload-task.js';

export { connectFirestoreEmulator as connectStorageEmulator } from '../firestore/accepted.js';
export { StorageError, StorageErrorCode } from './error.js';
export { ref } from './reference.js';

/** @typedef {typeof import('./index.js')} Api */

/** @type {Api['getStorage']} */
export const getStorage = (app = defaultApp('getStorage'), bucketUrl = undefined) => {
  addApp(app);
  wrapFetch();
  return { app, bucket: bucketUrl?.replace(/^gs:\/\/|\/$/g, '') || app.options.storageBucket || 'default' };
};

/** @type {Api['uploadBytesResumable']} */
export const uploadBytesResumable = (ref, data, metadata) => new UploadTask('uploadBytesResumable', ref, data, metadata);

/** @type {Api['uploadBytes']} */
export const uploadBytes = async (ref, data, metadata) => new UploadTask('uploadBytes', ref, data, metadata);

export const StringFormat = {
  RAW: 'raw',
  BASE64: 'base64',
  BASE64URL: 'base64url',
  DATA_URL: 'data_url',
};

/** @type {Api['uploadString']} */
export const uploadString = async (ref, value, format = 'raw', metadata = undefined) => {
  const blob = await decoded(value, format).catch(() => undefined);
  if (!blob) throw storageError('invalid-format', `uploadString(): value is not a string in the format '${format}'`);
  return new UploadTask('uploadString', ref, blob, metadata);
};

/**
 * @param {string} value
 * @param {string} format
 */
async function decoded(value, format) {
  if (typeof value !== 'string') return undefined;
  if (format === 'raw') return new Blob([value]);
  if (format === 'data_url' && value.startsWith('data:')) return (await fetch(value)).blob();
  if (format !== 'base64' && format !== 'base64url') return undefined;
  return new Blob([Uint8Array.fromBase64(value.replaceAll('-', '+').replaceAll('_', '/'))]);
}

/** @type {Api['getDownloadURL']} */
export const getDownloadURL = (ref) => during('getDownloadURL', () => downloadUrl(ref));

/** @type {Api['getBlob']} */
export const getBlob = (ref, bytesMax) => during('getBlob', async () => {
  const blob = await new Files(ref).read();
  return blob.slice(0, bytesMax, blob.type);
});

/** @type {Api['getBytes']} */
export const getBytes = (ref, bytesMax) => during('getBytes', async () => {
  return (await new Files(ref).read()).slice(0, bytesMax).arrayBuffer();
});

/** @type {Api['getStream']} */
export const getStream = (ref, bytesMax) => new ReadableStream({
  start: (controller) => during('getStream', async () => {
    const blob = (await new Files(ref).read()).slice(0, bytesMax);
    controller.enqueue(new Uint8Array(await blob.arrayBuffer()));
    controller.close();
  }),
});

/** @type {Api['updateMetadata']} */
export const updateMetadata = (ref, changes) => {
  return during('updateMetadata', () => new Files(ref).updateMetadata(changes));
};

/** @type {Api['getMetadata']} */
export const getMetadata = (ref) => during('getMetadata', () => new Files(ref).metadata());

/** @type {Api['deleteObject']} */
export const deleteObject = (ref) => during('deleteObject', () => new Files(ref).delete());

/** @type {Api['listAll']} */
export const listAll = (ref) => during('listAll', () => listFolder(ref));

/** @type {Api['list']} */
export const list = (ref, options) => during('list', () => listPage(ref, options));
