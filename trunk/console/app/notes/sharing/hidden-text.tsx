// Resumes a note's share that has stopped at comments which the owner has not approved.

import { Button } from '../../components/controls.tsx';
import { usePod } from '../../hooks/pod.ts';
import { FILES_APP } from '../../model/documents.js';
import type { Share } from '../../share/shares.ts';

/** The start of the problem that a pod records. See docs/format/shares.md. */
const PROBLEM = /^your note has new (comments|properties)\b/;

export function HiddenTextOffer({ share, onApproved }: { share: Share; onApproved(): unknown }) {
  const { backend } = usePod();
  const kind = PROBLEM.exec(share.problem ?? '')?.[1];
  if (!kind || share.state !== 'stalled') return null;
  const fields = { include: { $arrayUnion: [kind] } };
  const approve = () => backend.call('data.update', { app: FILES_APP, path: share.path, fields }).then(onApproved);
  return <Button onClick={approve}>Share its {kind}, now and later</Button>;
}
