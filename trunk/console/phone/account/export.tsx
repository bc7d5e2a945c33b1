// Saving all data as a file.

import { useState } from 'preact/hooks';
import { Card, Notice, Row } from '../../app/components/blocks.tsx';
import { Button, Form } from '../../app/components/controls.tsx';
import { openDialog } from '../../app/components/dialog.tsx';
import { usePod } from '../../app/hooks/pod.ts';
import { capitalize } from '../../app/model/format.js';
import { saveFile } from '../../app/ui/files.js';
import type { AccountProps } from './parts.tsx';

/** More of them are only in the file. */
const MISSING_SHOWN_MAX = 3;

export function ExportCard({ account }: AccountProps) {
  const context = usePod();
  const open = () =>
    openDialog(context, 'Export your data', (close) => <Export account={account} close={close} />);
  return (
    <Card title="Your data">
      <Row icon="data" title="A copy to keep" detail="Your items, files and spaces, in one ZIP file.">
        <Button onClick={open}>Export your data</Button>
      </Row>
    </Card>
  );
}

function Export({ account, close }: AccountProps & { close(): void }) {
  const { signal } = usePod();
  const [partial, setPartial] = useState<{ archive: Blob; missing: string[] }>();
  const save = (name: string, archive: Blob) => {
    saveFile(name, archive);
    close();
  };
  const create = async () => {
    const missing: string[] = [];
    const stream = await account.export({ signal, onMissing: (message) => missing.push(message) });
    // The browser keeps a large blob on disk.
    const archive = await new Response(stream).blob();
    if (signal.aborted) return;
    if (missing.length > 0) setPartial({ archive, missing });
    else save('rhizome-export.zip', archive);
  };
  if (partial) {
    const { archive, missing } = partial;
    return (
      <Form submit="Save it anyway" onSubmit={() => save('rhizome-export-incomplete.zip', archive)} onCancel={close}>
        <Notice tone="warn">This copy is incomplete. Try again when you are online.</Notice>
        {missing.slice(0, MISSING_SHOWN_MAX).map((message) => (
          <p key={message}>{capitalize(message)}.</p>
        ))}
        <p>MISSING.txt in the file lists all that it lacks.</p>
      </Form>
    );
  }
  return (
    <Form submit="Export" onSubmit={create} onCancel={close}>
      <p>
        This downloads all your files first, so keep the app open. The copy is not encrypted: anyone
        who has it can read it.
      </p>
    </Form>
  );
}
