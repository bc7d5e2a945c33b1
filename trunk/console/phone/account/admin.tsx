// Dialogs that need a device that manages the account.

import type { ComponentChildren } from 'preact';
import type { Parent } from '../../app/components/blocks.tsx';
import { openDialog } from '../../app/components/dialog.tsx';
import { usePod, useStatus } from '../../app/hooks/pod.ts';
import { syncOf } from '../status.js';
import { type AccountProps, KitForm } from './parts.tsx';

/** Like `openDialog`. On a linked device, the dialog first asks for the words or a passkey. */
export function useAdminDialog(account: AccountProps['account']) {
  const context = usePod();
  return (title: string, content: (close: () => void) => ComponentChildren) =>
    openDialog(context, title, (close) => (
      <AsAdmin account={account} close={close}>
        {content(close)}
      </AsAdmin>
    ));
}

function AsAdmin({ account, close, children }: Parent<AccountProps & { close(): void }>) {
  const { monitor } = usePod();
  if (syncOf(useStatus()).account.admin) return children;
  const promote = (kit: string) => account.promote(kit).then(() => monitor.refresh());
  return (
    <KitForm submit="Continue" onSubmit={promote} onCancel={close}>
      <p>First allow this device to manage your account. You do this only once.</p>
    </KitForm>
  );
}
