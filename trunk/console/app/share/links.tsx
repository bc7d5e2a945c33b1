// The screen that lists, updates and revokes links.

import { Badge, Card, Empty, Loaded, Notice, Page, Row } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { useLive } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { dateTime, size } from '../model/format.js';
import type { Tone } from '../model/safety.js';
import type { Methods } from '../types.js';
import { confirmAction } from './confirm.tsx';
import { updateLink } from './link-update.tsx';
import { copyLink } from './link.tsx';
import { includedText } from './review.tsx';

type Link = Methods['link.revoke']['answer'];

const STATES: Record<Link['state'], [string, Tone]> = {
  active: ['Active', 'good'],
  incomplete: ['Upload not finished', 'warn'],
  expired: ['Expired', 'plain'],
  exhausted: ['Download limit reached', 'warn'],
  disabled: ['Disabled by your provider', 'bad'],
  revoking: ['Still works until your cloud peer is reached', 'warn'],
  revoked: ['Revoked', 'plain'],
  lost: ['Lost by your cloud peer', 'bad'],
  unknown: ['Not checked', 'plain'],
};

const REPAIR = 'Your computer uploads it again while it is online.';

/** An active link with a reason shows less than its source has, or an earlier state of it. */
function badgeOf({ state, damaged, question, reason, has_changes }: Link): [string, Tone] {
  if (state !== 'active') return STATES[state];
  if (damaged) return ['Damaged', 'bad'];
  if (question || reason) return ['Needs your attention', 'warn'];
  return has_changes ? ['Shows an earlier version', 'plain'] : STATES.active;
}

export function Links() {
  const { backend } = usePod();
  const state = useLive(() => backend.call('link.list', {}), []);
  return (
    <Page title="Links" subtitle="What people without an account can view and download.">
      <Loaded state={state}>
        {({ links, unreachable }) => (
          <>
            {unreachable.map((peer) => (
              <Notice key={peer} tone="warn">The links on {peer} cannot be checked right now.</Notice>
            ))}
            <Card title="Your links">
              {links.map((link) => <LinkRow key={link.id} link={link} reload={state.reload} />)}
              {links.length === 0 && (
                <Empty icon="links" title="No links" detail="Choose Share on a file, folder or note." />
              )}
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  );
}

function LinkRow({ link, reload }: { link: Link; reload(): Promise<void> }) {
  const context = usePod();
  const { id, url } = link;
  const [state, tone] = badgeOf(link);
  const title = link.title || 'A link from another device';
  const facts = [
    `Until ${dateTime(link.expires_ms)}`,
    link.has_password && 'with a password',
    link.include && link.include.length > 0 && `with ${includedText(link.include)}`,
    link.follow && 'follows later changes',
    link.traffic_bytes_max > 0 && `${size(link.served_bytes)} downloaded`,
    link.reason !== link.question && link.reason,
  ];
  const body = <p>It stops working. Copies that people have downloaded remain.</p>;
  const revoke = () =>
    confirmAction(context, { title: `Revoke the link to ${title}?`, submit: 'Revoke', kind: 'danger', body }, async () => {
      const revoked = await context.backend.call('link.revoke', { id });
      await reload();
      if (revoked.state !== 'revoking') return;
      throw new Error(`The link may still work: ${revoked.reason}. Rhizome keeps trying to end it.`);
    });
  const isOver = ['expired', 'revoking', 'revoked'].includes(link.state);
  const mayUpdate = !isOver && (link.has_changes || link.question || link.needs_new_address);
  return (
    <>
      <Row icon="links" title={title} detail={facts.filter(Boolean).join(' · ')}>
        <Badge tone={tone}>{state}</Badge>
        {mayUpdate && <Button label={`Update link: ${title}`} onClick={() => updateLink(context, link, reload)}>Update link</Button>}
        {url && link.state !== 'expired' && <Button label={`Copy the link to ${title}`} onClick={() => copyLink(url)}>Copy</Button>}
        {link.state !== 'expired' && <Button label={`Revoke the link to ${title}`} onClick={revoke}>Revoke</Button>}
      </Row>
      {!isOver && link.question && (
        <Notice tone="warn">
          <p>Nothing new is published: {link.question}.</p>
          <p>Choose Update link to check what it would show now, or Revoke to end it. You can also leave it as it is.</p>
        </Notice>
      )}
      {link.state === 'lost' && <Notice tone="warn">This link does not open at the moment. {REPAIR}</Notice>}
      {!isOver && Boolean(link.damaged) && (
        <Notice tone="warn">Some of its files are damaged in your cloud storage, and do not open. {REPAIR}</Notice>
      )}
    </>
  );
}
