// An opened link: its list of files, or one of them.

import { useEffect, useState } from 'preact/hooks';
import { Empty, Notice, Page } from '../app/components/blocks.tsx';
import { Button } from '../app/components/controls.tsx';
import { baseName, count, size } from '../app/model/format.js';
import { Browse, filesIn } from './browse.tsx';
import { Download, totalOf } from './download.tsx';
import type { Listing, SharedFile } from './listing.ts';
import { Preview } from './preview.tsx';
import { useSwipe } from './swipe.ts';

/** A file's path, or a directory's with a slash. The address keeps only the key. */
function usePlace() {
  const [place, setPlace] = useState('');
  useEffect(() => {
    const restore = ({ state }: PopStateEvent) => setPlace(typeof state === 'string' ? state : '');
    addEventListener('popstate', restore);
    return () => removeEventListener('popstate', restore);
  }, []);
  const go = (to: string, how: 'pushState' | 'replaceState' = 'pushState') => {
    history[how](to, '');
    setPlace(to);
    scrollTo(0, 0);
  };
  return { place, go };
}

export function Shared({ listing }: { listing: Listing }) {
  const { layout, title, files, omitted, showsHiddenText } = listing;
  const { place, go } = usePlace();
  const open = ({ path }: SharedFile) => go(path);
  const back = place && <Button icon="back" onClick={() => history.back()}>Back</Button>;
  const file = files.find(({ path }) => path === place);
  const siblings = file ? filesIn(files, place.slice(0, place.lastIndexOf('/') + 1)) : [];
  const step = (by: number) => {
    const to = file && siblings[siblings.indexOf(file) + by];
    return to && (() => go(to.path, 'replaceState'));
  };
  const [previous, next] = [step(-1), step(1)];
  useSwipe(previous, next);
  useEffect(() => {
    const turn = ({ key, target }: KeyboardEvent) => {
      if (target instanceof Element && target.closest('.preview')) return;
      (key === 'ArrowLeft' ? previous : key === 'ArrowRight' ? next : undefined)?.();
    };
    addEventListener('keydown', turn);
    return () => removeEventListener('keydown', turn);
  });
  if (file) {
    const actions = [
      back,
      <Button icon="back" label="Previous" disabled={!previous} onClick={() => previous?.()} />,
      <Button icon="forward" label="Next" disabled={!next} onClick={() => next?.()} />,
      <Download key={place} files={[file]} />,
    ];
    return (
      <Page title={baseName(place)} subtitle={size(file.bytes)} actions={actions}>
        <Preview key={place} {...{ file, files, open, showsHiddenText }} />
      </Page>
    );
  }
  const main = layout === 'file' || layout === 'note' ? files.at(0) : undefined;
  const inside = files.filter(({ path }) => path.startsWith(place));
  const name = baseName(place.slice(0, -1)) || title;
  const archive = main && files.length === 1 ? undefined : name;
  const download = inside.length > 0 && <Download key={place} files={inside} archive={archive} />;
  const subtitle = `${count(inside.length, 'file')} · ${size(totalOf(inside))}`;
  return (
    <Page title={name} subtitle={subtitle} actions={[back, download]}>
      {omitted > 0 && <Notice tone="warn">The sender’s device left out {count(omitted, 'file')}.</Notice>}
      {files.length === 0 && <Empty icon="folder" title="Nothing here" detail="The sender has removed it." />}
      {main && <Preview file={main} {...{ files, open, showsHiddenText }} />}
      <Browse key={place} files={files.filter((it) => it !== main)} directory={place} open={open} enter={go} />
    </Page>
  );
}
