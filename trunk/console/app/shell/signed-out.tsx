// The page without a session. It shows leftover drafts, which no other address can read.

import { render } from 'preact';
import { ErrorNotice, Notice } from '../components/blocks.tsx';
import { Button, Field } from '../components/controls.tsx';
import { hasCode } from '../model/error.js';
import { TextBuffer } from '../notes/editing/buffer.ts';
import { eraseDrafts, storedDrafts } from '../notes/editing/drafts.ts';
import { eraseFormDrafts, formDraftTexts } from '../records/drafts.ts';

export function showSignedOut(root: Element, error: unknown) {
  const isSignedOut = hasCode(error, 'permission-denied');
  root.replaceChildren();
  render(
    <main class="splash">
      <img src="logo.svg" alt="" />
      <h1>{isSignedOut ? 'Sign in to your pod' : 'The console could not start'}</h1>
      {isSignedOut ? (
        <p class="muted">
          This link has expired. For a new one, run <code>rhizome open</code>.
        </p>
      ) : (
        <ErrorNotice error={error} />
      )}
      <Drafts />
    </main>,
    root,
  );
}

function Drafts() {
  const notes = storedDrafts().map(({ title, body }) => ({
    label: title || 'Unsaved note',
    text: body ? TextBuffer.fromJSON(body).text : '',
  }));
  const drafts = [...notes, ...formDraftTexts().map((text) => ({ label: 'Unsaved form', text }))];
  if (drafts.length === 0) return null;
  const discard = () => {
    if (!confirm('Discard the unsaved text?')) return;
    eraseDrafts();
    eraseFormDrafts();
    location.reload();
  };
  return (
    <div class="stack leftovers">
      <Notice tone="warn">This text was not saved. Sign in, then copy it from here.</Notice>
      {drafts.map(({ label, text }) => (
        <Field label={label}>
          <textarea readOnly rows={8} value={text} />
        </Field>
      ))}
      <Button onClick={discard}>Discard</Button>
    </div>
  );
}
