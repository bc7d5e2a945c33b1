// Ids for documents that nobody names.

/** Letters of automatic ids: 20 of 62 never meet. */
const LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';
const ID_LETTERS = 20;

/** A new id. */
export function automaticId() {
  let id = '';
  while (id.length < ID_LETTERS) {
    for (const byte of crypto.getRandomValues(new Uint8Array(ID_LETTERS * 2))) {
      // Bytes beyond a multiple of 62 would make some letters more frequent.
      if (byte < LETTERS.length * 4 && id.length < ID_LETTERS) id += LETTERS[byte % LETTERS.length];
    }
  }
  return id;
}
