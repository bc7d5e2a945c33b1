// Shows how a link's source has changed, and publishes it as it is now.

import { useState } from 'preact/hooks';
import { ErrorNotice, Loading, Notice } from '../components/blocks.tsx';
import { Field, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { usePod } from '../hooks/pod.ts';
import { capitalize } from '../model/format.js';
import type { Context, Methods } from '../types.js';
import { toast } from '../ui/dialog.js';
import { LinkResult, type LinkSource } from './link.tsx';
import { Lines, Staying, describeFile, useReview } from './review.tsx';

type Updated = Methods['link.update']['answer'];
type Props = { link: Updated['link']; source?: LinkSource; onUpdated(): Promise<void>; close(): void };

/** With `source`, the link then shows that private source instead. */
export function updateLink(context: Context, link: Props['link'], onUpdated: Props['onUpdated'], source?: LinkSource) {
  openDialog(context, `Update the link to ${link.title}`, (close) => (
    <UpdateForm {...{ link, source, onUpdated, close }} />
  ));
}

function UpdateForm({ link, source, onUpdated, close }: Props) {
  const { backend, signal } = usePod();
  const { id } = link;
  const [password, setPassword] = useState('');
  const [sentBytes, setSentBytes] = useState<number>();
  const [updated, setUpdated] = useState<Updated>();
  const review = useReview(async (include) => [
    await backend.call('link.update', { id, source, include, dry_run: true }, { signal }),
  ]);
  const update = () =>
    review.approve(async ([{ digest }]) => {
      const request = { id, source, digest, include: review.include, password: password || undefined };
      const onEvent = ({ bytes }: { bytes: number }) => setSentBytes(bytes);
      const call = backend.call('link.update', request, { signal, onEvent });
      const result = await call.finally(() => setSentBytes(undefined));
      await onUpdated();
      if (result.new_address || result.omitted.length > 0) return setUpdated(result);
      close();
      toast('The link is up to date');
    });
  if (updated) return <LinkResult {...updated} close={close} />;
  const plan = review.lists?.[0];
  return (
    <Form submit="Update link" isWaiting={!review.isReady} onSubmit={update} onCancel={close}>
      {review.error !== undefined && <ErrorNotice error={review.error} retry={review.reload} />}
      {!plan && review.error === undefined && <Loading />}
      {plan?.question && <Notice tone="warn">{capitalize(plan.question)}.</Notice>}
      {plan && <Difference {...plan} />}
      <Staying review={review} fixed={link.include} />
      {plan?.new_address && (
        <Notice tone="warn">
          A device that you removed knows this link. It gets a new address, which you must send
          again. The old one stops working.
        </Notice>
      )}
      {plan?.new_address && link.has_password && (
        <Field label="Password" hint="The new address needs one. It can be the same as before.">
          <input
            required
            autocomplete="off"
            spellcheck={false}
            value={password}
            onInput={(event) => setPassword(event.currentTarget.value)}
          />
        </Field>
      )}
      {sentBytes !== undefined && (
        <progress aria-label="Uploading" value={sentBytes} max={plan?.list.bytes} />
      )}
    </Form>
  );
}

function Difference({ added, changed, removed, list }: Updated) {
  const described = new Map(list.files.map((file) => [file.path, describeFile(file)]));
  const groups = Object.entries({ New: added, Changed: changed, 'No longer shown': removed });
  const shown = groups.filter(([, paths]) => paths.length > 0);
  if (shown.length === 0) return <p>The link shows the same files as before.</p>;
  return (
    <div class="share-summary">
      {shown.map(([heading, paths]) => (
        <div key={heading}>
          <strong>{heading}:</strong>
          <Lines lines={paths.map((path) => described.get(path) ?? path)} />
        </div>
      ))}
    </div>
  );
}
