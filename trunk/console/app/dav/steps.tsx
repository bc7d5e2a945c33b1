// A new account's settings, and the set-up steps for each client.

import { useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import type { Api } from '../types.js';
import { PhoneAccess } from './phone-access.tsx';
import { Setting } from './setting.tsx';

export type Account = Api['DavAccount'] & { hasFiles: boolean };

/** A client without `url` runs on a phone. */
type Client = { name: string; url?: string; steps: (string | null | undefined)[] };

const SIGN_IN = 'Enter the address, user name and password.';
const TRUST = 'If asked, accept the certificate only if its SHA-256 fingerprint is the one below.';

function clients(account: Account): Client[] {
  const { url, contacts_url: contacts, calendar_url: calendar, hasFiles } = account;
  const webdav = [
    'Add a WebDAV server in the program.',
    SIGN_IN,
    'Hidden settings of programs, such as .git, are read-only.',
  ];
  const files = { name: 'Files', url, steps: webdav };
  if (!contacts && !calendar) return [files];
  const thunderbird = [
    contacts && 'For contacts, open Address Book and choose Add CardDAV Address Book.',
    calendar && 'For calendars, open Calendar and choose New Calendar, then On the Network.',
    'Enter the user name, and the address as the location.',
    'Enter the password, and select what to sync.',
  ];
  const ios = [
    'Open Settings, Apps, Contacts, Contacts Accounts, Add Account, then Other.',
    contacts && 'For contacts, choose Add CardDAV Account.',
    calendar && 'For calendars, choose Add CalDAV Account.',
    SIGN_IN,
    TRUST,
  ];
  const android = [
    'Install DAVx5 on the Android phone and add an account.',
    'Choose Login with URL and user name.',
    SIGN_IN,
    TRUST,
    'Select what to sync.',
  ];
  return [
    { name: 'Thunderbird', url, steps: thunderbird },
    { name: 'iOS', steps: ios },
    { name: 'DAVx5', steps: android },
    ...(hasFiles ? [{ ...files, url: `${url}files/` }] : []),
  ];
}

export function Steps({ account, close }: { account: Account; close: () => void }) {
  const all = clients(account);
  const [shown, show] = useState(all[0]);
  return (
    <>
      <Notice tone="warn">This password is shown only once.</Notice>
      <Setting label="User name" value={account.username} />
      <Setting label="Password" value={account.password} />
      <div class="tabs">
        {all.map((it) => (
          <button key={it.name} aria-pressed={it.name === shown.name} onClick={() => show(it)}>
            {it.name}
          </button>
        ))}
      </div>
      <ol class="dav-steps">{shown.steps.map((step) => step && <li key={step}>{step}</li>)}</ol>
      {shown.url ? <Setting label="Address" value={shown.url} /> : <PhoneAccess />}
      <div class="actions end">
        <Button kind="primary" onClick={close}>
          Done
        </Button>
      </div>
    </>
  );
}
