// A backup file or an export, saved by the browser.

import { Card, ErrorNotice, Notice, Row } from '../components/blocks.tsx';
import { Button, Done } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { Progress } from '../components/meter.tsx';
import { useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { count } from '../model/format.js';
import type { Backend } from '../types.js';
import { saveFile, withTransfer } from '../ui/files.js';

/** Writes a file, and returns warnings. */
type Writer = (
  backend: Backend,
  to: string,
  signal: AbortSignal,
) => Promise<(string | false | undefined)[]>;

const writeBackup: Writer = async (backend, to, signal) => {
  const {
    kit_unwritten: unsaved,
    left_out: missing = 0,
    set_aside: quarantined = 0,
    holdings = [],
  } = await backend.call('snapshot.export', { to }, { signal });
  const spaces = holdings.filter(({ kind }) => kind === 'space').map(({ name }) => name);
  return [
    unsaved && 'Save your recovery kit too: nothing else can open this backup.',
    missing > 0 && `The backup lacks ${count(missing, 'missing or damaged attachment')}.`,
    quarantined > 0 &&
      `The backup lacks ${count(quarantined, 'change')} that you have not reviewed.`,
    ...holdings
      .filter(({ kind, state }) => kind === 'folder' && state === 'incomplete')
      .map(({ name, detail }) => `The folder ${name} is incomplete: ${detail}.`),
    spaces.length > 0 &&
      `This file has the keys to your spaces, but not their documents: ${spaces.join(', ')}. ` +
        'Automatic backups include the spaces that you own or share documents with.',
  ];
};

const writeExport: Writer = async (backend, to, signal) => {
  const { complete } = await backend.call('console.export', { to }, { signal });
  return [
    !complete &&
      'The export is incomplete: some documents or attachments are missing on this device.',
  ];
};

export function Downloads() {
  const context = usePod();
  const button = (what: string, extension: string, write: Writer) => {
    const open = () =>
      openDialog(context, `Download ${what}`, (close) => (
        <Download {...{ what, extension, write, close }} />
      ));
    return (
      <Button icon="download" onClick={open}>
        Download {what}
      </Button>
    );
  };
  return (
    <Card title="Downloads">
      <Row
        icon="backup"
        title="Encrypted backup"
        detail="Your identity, documents and attachments. Only your recovery kit opens it."
      >
        {button('backup', 'car', writeBackup)}
      </Row>
      {context.backend.methods.has('console.export') && (
        <Row
          icon="folder"
          title="Export in open formats"
          detail="A zip of Markdown, CSV, JSON and your files. Not encrypted."
        >
          {button('export', 'zip', writeExport)}
        </Row>
      )}
    </Card>
  );
}

function Download({
  what,
  extension,
  write,
  close,
}: {
  what: string;
  extension: string;
  write: Writer;
  close(): void;
}) {
  const { backend } = usePod();
  const name = `rhizome-${what}-${new Date().toISOString().slice(0, 10)}.${extension}`;
  const { value, error, loading } = useLoad(
    (signal) =>
      withTransfer(backend, async (transfer) => {
        const warnings = await write(backend, `${transfer.id}/${name}`, signal);
        saveFile(name, await transfer.download(name));
        return warnings.filter((text) => typeof text === 'string');
      }),
    [],
  );
  if (loading) return <Progress>Preparing your {what}…</Progress>;
  return (
    <Done close={close}>
      {value ? (
        <Notice tone="good">Your browser is saving {name}.</Notice>
      ) : (
        <ErrorNotice error={error} />
      )}
      {value?.map((text) => (
        <Notice key={text} tone="warn">
          {text}
        </Notice>
      ))}
    </Done>
  );
}
