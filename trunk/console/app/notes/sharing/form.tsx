// Shows what a space would get of private notes, and shares what the owner approves.

import { useRef } from 'preact/hooks';
import { Notice } from '../../components/blocks.tsx';
import { openDialog } from '../../components/dialog.tsx';
import { usePod } from '../../hooks/pod.ts';
import { listText } from '../../share/people.ts';
import type { Place } from '../../share/places.ts';
import { includedText, useReview } from '../../share/review.tsx';
import { ShareForm } from '../../share/share-form.tsx';
import { shareNote } from '../../share/vault-note.ts';
import type { Space } from '../../types.js';
import { asText, folderOf } from '../catalog/entry.ts';
import { type Vault, listVaults, vaultOf } from '../vault.ts';
import { type Plan, blocksMerging, planNote } from './copy.ts';
import { linksTo, shows } from './links.ts';

type Reviewed = Plan & { vault?: Vault; hasLink: boolean };

interface Props {
  title: string;
  paths: string[];
  from: Place;
  spaces: Space[];
  onMoved?(space: string | undefined, paths: string[]): void;
  close(): void;
}

export function NoteShareForm({ title, paths, from, spaces, onMoved, close }: Props) {
  const context = usePod();
  const { backend, monitor } = context;
  const sent = useRef<{ plan: Reviewed; copy: string; refused: string[] }[]>([]).current;
  const review = useReview(async (include) => {
    const [vaults, links] = await Promise.all([listVaults(from.backend), linksTo(backend, paths.map((path) => ({ path })))]);
    const plans: Reviewed[] = sent.map(({ plan }) => plan);
    for (const path of paths.slice(sent.length)) {
      const plan = await planNote(from, path, include);
      plans.push({ ...plan, vault: vaultOf(path, plan.fields, vaults), hasLink: links.some((it) => shows(it, { path })) });
    }
    return plans;
  });
  const plans = review.lists ?? [];
  // A phone cannot list the links that the user's computers have made.
  const mayHaveLinks =
    !backend.methods.has('link.list') &&
    monitor.status.devices.some(({ trusted, kind }) => trusted && !['browser', 'phone'].includes(kind));
  const send = (to: Place, onProgress: (done: number, total: number) => void) =>
    review.approve(async (approved) => {
      for (const plan of approved.slice(sent.length)) {
        onProgress(sent.length, paths.length);
        const keeping = { isFile: Boolean(plan.vault), stays: plan.hasLink || mayHaveLinks };
        sent.push({ plan, ...(await shareNote(from, to, plan, keeping)) });
      }
    });
  const onSent = (to: Place) => {
    onMoved?.(to.space?.id, sent.map(({ copy }) => copy));
    const refused = sent.flatMap((it) => it.refused);
    const notice = () => <p>These attachments stay private: {listText(refused)}.</p>;
    if (refused.length > 0) openDialog(context, 'Not everything was shared', notice);
  };
  const required = plans.filter(({ vault }) => vault).flatMap(blocksMerging);
  return (
    <ShareForm {...{ title, spaces, close }} review={{ ...review, required }} {...{ send, onSent }}>
      <Consequences plans={plans} />
    </ShareForm>
  );
}

function Consequences({ plans }: { plans: Reviewed[] }) {
  const vaults = listText([...new Set(plans.flatMap(({ vault }) => (vault ? `“${vault.name}”` : [])))]);
  const blocked = (isFile: boolean) => [...new Set(plans.filter(({ vault }) => Boolean(vault) === isFile).flatMap(blocksMerging))];
  const folders = [...new Set(plans.map(({ fields }) => folderOf(asText(fields.path))))].filter(Boolean);
  return (
    <>
      {folders.length > 0 && <small>They also see the folder: {listText(folders)}.</small>}
      {blocked(true).length > 0 && (
        <Notice tone="warn">
          A vault note’s text is shared whole. Include its {includedText(blocked(true))}, or remove them from the note first.
        </Notice>
      )}
      {blocked(false).length > 0 && (
        <Notice tone="plain">
          A note with {includedText(blocked(false))} stays in your private notes. The others get a separate copy without them.
        </Notice>
      )}
      {vaults && (
        <Notice tone="plain">
          The file stays in your folder {vaults}. While your computer is online, its edits and its
          name reach the others, and their edits change its text. If they delete the note, your file
          stays. Files that you link in another editor later wait in the note for your approval.
        </Notice>
      )}
      {plans.some(({ hasLink }) => hasLink) && (
        <Notice tone="plain">Your link keeps working. If it follows changes, it also shows those of the others.</Notice>
      )}
    </>
  );
}
