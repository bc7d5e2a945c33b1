// Which parts of a note the editor leaves undecorated, without a browser.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.js';

const packages = ['state', 'lang-markdown'].map((name) => `node_modules/@codemirror/${name}`);
const { EditorState, isCode, markdownLanguage } = await load('app/notes/editing/decorate.ts', ...packages);

test('code is recognized before the background parser reaches it', () => {
  const doc = `${'A paragraph.\n\n'.repeat(1000)}![[a]] \`![[b]]\`\n\n\`\`\`\n![[c]]\n\`\`\`\n\n![[d]]`;
  const state = EditorState.create({ doc, extensions: markdownLanguage });
  const found = [...'abcd'].map((name) => isCode(state, doc.indexOf(`![[${name}]]`)));
  assert.deepEqual(found, [false, true, true, false]);
});
