// The page that opens an encrypted link. The host serves it in a sandbox, without an origin.

import './link-viewer.css';
import { render } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { ErrorNotice, Loading, Page } from '../app/components/blocks.tsx';
import { Field, Form } from '../app/components/controls.tsx';
import { LinkContext, useOnce } from './hooks.ts';
import { Link } from './link.ts';
import type { Listing } from './listing.ts';
import { Shared } from './page.tsx';

function Viewer() {
  const [listing, setListing] = useState<Listing>();
  const password = useRef<HTMLInputElement>(null);
  const { value: link, error } = useOnce(async () => {
    // A reverse proxy may have replaced the header, which would expose the phone app's data.
    if (origin !== 'null') throw new Error('This server does not isolate links. Tell its operator.');
    const opened = await Link.open(location.href);
    if (!opened.hasPassword) setListing(await opened.listing());
    return opened;
  });
  if (error !== undefined) return <Page title="Cannot open this link"><ErrorNotice error={error} /></Page>;
  if (!link) return <Loading />;
  if (listing) return <LinkContext.Provider value={link}><Shared listing={listing} /></LinkContext.Provider>;
  return (
    <Page title="This link has a password">
      <Form submit="Open" onSubmit={async () => setListing(await link.listing(password.current?.value))}>
        <Field label="Password">
          <input ref={password} type="password" autocomplete="off" required autofocus />
        </Field>
      </Form>
    </Page>
  );
}

// Pasting the missing key does not load the page again.
addEventListener('hashchange', () => location.reload());

render(
  <>
    <main><Viewer /></main>
    <footer>
      <small>Shared with Rhizome, and decrypted in your browser. Open only files from people you trust.</small>
    </footer>
  </>,
  document.getElementById('app') as HTMLElement,
);
