// Home: search, one line on safety, and recent items.

import { Card, Empty, Icon, Loaded, Page, Time } from '../components/blocks.tsx';
import { Dom } from '../components/bridge.tsx';
import { LinkButton } from '../components/controls.tsx';
import { useLive } from '../hooks/load.ts';
import { usePod, useStatus } from '../hooks/pod.ts';
import { UNKNOWN, present } from '../model/safety.js';
import { ItemRow, itemKey } from '../search/item.tsx';
import { Finder } from '../search/screen.tsx';
import { LoginCard } from '../settings/login.tsx';
import { RetentionQuestion } from '../settings/retention.tsx';
import { Warnings } from '../share/mark.tsx';
import type { Context, Screen } from '../types.js';
import { href } from '../ui/route.js';
import './home.css';
import { recentItems } from './recent.ts';

/** `attention` lists what the user should do. It differs between desktop and phone. */
export function homeScreen(attention: (context: Context) => Node) {
  const newNote = (
    <LinkButton kind="primary" icon="plus" href={href('notes', { mode: 'new' })}>
      New note
    </LinkButton>
  );
  const Home = () => (
    <Page title="Home" actions={newNote}>
      <Finder>
        <SafetyLine />
        <Recent />
        <Dom render={attention} />
        <LoginCard onlyIfOff />
        {usePod().backend.methods.has('snapshot.retention') && <RetentionQuestion />}
      </Finder>
    </Page>
  );
  return { id: 'home', title: 'Home', component: Home, needs: 'status' } satisfies Screen;
}

function SafetyLine() {
  const status = useStatus();
  const { tone, title, detail } = usePod().monitor.error ? UNKNOWN : present(status);
  return (
    <a class={`notice safety ${tone}`} href={href('status')}>
      <Icon name={tone === 'good' ? 'backup' : tone} />
      <span>
        <strong>{title}</strong> · <span>{detail}</span>
      </span>
    </a>
  );
}

function Recent() {
  const { backend } = usePod();
  const start = 'Bring in what you have, or start writing.';
  return (
    <Loaded state={useLive(() => recentItems(backend), [backend])}>
      {({ items, warnings }) => (
        <>
          <Warnings of={warnings} />
          <Card title="Recent">
            <div class="recent-items">{items.map(recentRow)}</div>
            {items.length === 0 && (
              <Empty icon="notes" title="Nothing recent" detail={start}>
                {backend.importKinds.length > 0 && (
                  <LinkButton href={href('import')}>Import files</LinkButton>
                )}
              </Empty>
            )}
          </Card>
        </>
      )}
    </Loaded>
  );
}

function recentRow(found: Awaited<ReturnType<typeof recentItems>>['items'][number]) {
  const { title, text, place, changedMs } = found;
  const item = { ...found, space: place.space?.id };
  return (
    <ItemRow
      key={itemKey(item)}
      item={item}
      space={place.space}
      title={title}
      text={text}
      time={changedMs ? <Time ms={changedMs} /> : null}
    />
  );
}
