// The controls for offline files. They appear only on the phone.

import { useState } from 'preact/hooks';
import { Card, Loaded, Row } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { useLoad } from '../hooks/load.ts';
import { useAbortable, usePod } from '../hooks/pod.ts';
import { baseName, size } from '../model/format.js';
import { Check } from '../records/editor.tsx';
import type { Folder } from './folder.ts';
import { OFFLINE_BYTES_MAX, type Pin, isSamePin } from './offline.ts';

function useOffline(onChange: () => unknown) {
  const { offline } = usePod().backend;
  useAbortable((signal) => offline?.addEventListener('change', onChange, { signal }), [offline]);
  return offline;
}

function stateText({ problem }: Pin) {
  if (problem === undefined) return 'Downloading…';
  return problem ? `Not up to date. ${problem}` : 'Available offline';
}

export function KeepOffline({ folder, path }: { folder: Folder; path: string }) {
  const [, redraw] = useState({});
  const offline = useOffline(() => redraw({}));
  if (!offline) return null;
  const pin = { space: folder.space, folder: folder.id, path, name: baseName(path) || folder.name };
  const current = offline.pins.find((other) => isSamePin(other, pin));
  const set = (keep: boolean) => (keep ? offline.pin(pin) : offline.unpin(pin));
  return (
    <div class="actions">
      <Check label="Keep offline" value={Boolean(current)} set={set} />
      <small role="status">{current && stateText(current)}</small>
    </div>
  );
}

export function OfflineCard() {
  const { backend } = usePod();
  const used = useLoad(async () => backend.offline?.usedBytes(), []);
  const offline = useOffline(used.reload);
  if (!offline) return null;
  return (
    <Card title="Offline files">
      <Loaded state={used}>
        {(bytes = 0) => (
          <Row
            icon="download"
            title={`${size(bytes)} of ${size(OFFLINE_BYTES_MAX)} used`}
            detail="Files and pictures that you open stay here until the space is needed."
          >
            <Button onClick={() => offline.freeSpace()}>Free up space</Button>
          </Row>
        )}
      </Loaded>
      {offline.pins.map((pin, index) => (
        <Row key={index} icon="files" title={pin.name} detail={stateText(pin)}>
          <Button onClick={() => offline.unpin(pin)}>Stop keeping</Button>
        </Row>
      ))}
    </Card>
  );
}
