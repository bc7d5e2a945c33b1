// Publishes a directory of this computer as a site, after a dry run.

import { useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { PickedFolder } from '../components/picked-folder.tsx';
import { usePod } from '../hooks/pod.ts';
import { count, size } from '../model/format.js';
import { Input, Select } from '../records/editor.tsx';
import type { Context, Methods, Status } from '../types.js';

const NAME_HINT = 'Part of its address. Use lowercase letters, digits and hyphens.';

export const cloudPeers = ({ devices }: Status) =>
  devices.filter(({ kind }) => kind === 'cloud-peer');

/** `site` names an existing site to update. */
export function publishSite(context: Context, site?: string) {
  openDialog(context, site ? `Update ${site}` : 'Publish a folder', (close) => (
    <PickedFolder purpose="site" onCancel={close}>
      {(folder) => <Publish {...{ folder, site, close }} />}
    </PickedFolder>
  ));
}

function Publish({ folder, site, close }: { folder: string; site?: string; close: () => void }) {
  const { backend, monitor, signal } = usePod();
  const peers = site ? [] : cloudPeers(monitor.status);
  const [name, setName] = useState(site ?? '');
  const [peer, setPeer] = useState(peers.at(0)?.id);
  const [plan, setPlan] = useState<Methods['site.publish']['answer']>();
  const send = (request: { name: string; dry_run?: boolean }) =>
    backend.call('console.site.publish', { folder, peer, ...request }, { signal });
  if (!plan) {
    const preview = async () => setPlan(await send({ name: name.trim(), dry_run: true }));
    const options = peers.map((it): [string, string] => [it.id, it.name]);
    return (
      <Form submit="Continue" onSubmit={preview} onCancel={close}>
        <strong>{folder}</strong>
        {!site && <Input label="Site name" hint={NAME_HINT} required value={name} set={setName} />}
        {peer && peers.length > 1 && (
          <Select label="Cloud peer" options={options} value={peer} set={setPeer} />
        )}
      </Form>
    );
  }
  const publish = async () => {
    await send({ name: plan.site.name });
    await monitor.refresh();
    close();
  };
  return (
    <Form key="publish" submit="Publish" onSubmit={publish} onCancel={close}>
      <strong>{folder}</strong>
      <ul>
        <li>Publishes {count(plan.files, 'file')} ({size(plan.bytes)})</li>
        {plan.site.url && <li>Address: {plan.site.url}</li>}
        {plan.site.state === 'published' && <li>Replaces the site “{plan.site.name}”</li>}
        {plan.skipped.length > 0 && <li>Leaves out {count(plan.skipped.length, 'hidden item')}</li>}
      </ul>
      <Notice tone="warn">Published files are not encrypted. Others can keep a copy.</Notice>
      <label class="check">
        <input type="checkbox" required />
        Let anyone read these files
      </label>
    </Form>
  );
}
