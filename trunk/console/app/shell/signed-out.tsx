// The page without a session. It shows leftover drafts, which no other address can read.

import { render } from 'preact';
import { ErrorNotice, Notice } from '../components/blocks.tsx';
import { Button, Field } from '../components/controls.tsx';
import { hasCode } from '../model/error.js';
import { TextBuffer } from '../notes/editing/buffer.ts';
import { eraseDrafts, storedDrafts } from '../notes/editing/drafts.ts';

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
  const drafts = storedDrafts();
  if (drafts.length === 0) return null;
  const discard = () => {
    if (!confirm('Discard the unsaved text?')) return;
    eraseDrafts();
    location.reload();
  };
  return (
    <div class="stack leftovers">
      <Notice tone="warn">This text was not saved. Sign in, then copy it into a note.</Notice>
      {drafts.map(({ title, body }) => (
        <Field label={title || 'Unsaved note'}>
          <textarea readOnly rows={8} value={body ? TextBuffer.fromJSON(body).text : ''} />
        </Field>
      ))}
      <Button onClick={discard}>Discard</Button>
    </div>
  );
}
