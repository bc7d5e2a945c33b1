// Search across all content.

import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Empty, Page } from '../components/blocks.tsx';
import { SearchBox } from '../components/controls.tsx';
import { useAbortable } from '../hooks/pod.ts';
import { currentRoute, href } from '../ui/route.js';
import { Results } from './results.tsx';

const TIPS = 'Use "quotes" for a phrase, tag:garden for a tag, and -word to leave a word out.';

const searchField = () => document.querySelector<HTMLInputElement>('.finder input');
const wordsInAddress = () => currentRoute().params.get('q') ?? '';

/** Ctrl+K or ⌘K, unless the focused editor has used it. */
export function onSearchShortcut(event: KeyboardEvent) {
  if (event.key !== 'k' || !(event.ctrlKey || event.metaKey) || event.defaultPrevented) return;
  if (document.querySelector('dialog')) return;
  event.preventDefault();
  const field = searchField();
  if (!field) return location.assign(href('search'));
  field.focus();
  field.select();
}

export function Search() {
  useLayoutEffect(() => searchField()?.focus(), []);
  return (
    <Page title="Search">
      <Finder>
        <Empty icon="search" title="Notes, files, people, events and links" detail={TIPS} />
      </Finder>
    </Page>
  );
}

/** A search box with its results. It shows its children while it is empty. */
export function Finder({ children }: { children: ComponentChildren }) {
  const [words, setWords] = useState(wordsInAddress);
  const root = useRef<HTMLDivElement>(null);
  useAbortable(
    (signal) => addEventListener('hashchange', () => setWords(wordsInAddress()), { signal }),
    [],
  );
  const type = (q: string) => {
    setWords(q);
    // Going back from a result returns to this search.
    history.replaceState(null, '', href(currentRoute().id, q ? { q } : undefined));
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const selector = 'input, .card:not([aria-busy]) .found';
    const stops = [...(root.current?.querySelectorAll<HTMLElement>(selector) ?? [])];
    const at = stops.findIndex((stop) => stop === event.target);
    if (at < 0 || event.isComposing) return;
    if (event.key === 'Enter' && at === 0 && words.trim()) stops[1]?.click();
    else if (event.key === 'ArrowDown') stops[at + 1]?.focus();
    else if (event.key === 'ArrowUp') stops[at - 1]?.focus();
    else return;
    event.preventDefault();
  };
  return (
    <div class="finder stack" ref={root} onKeyDown={onKeyDown}>
      <SearchBox label="Search everything" value={words} onInput={type} />
      {words.trim() ? <Results words={words} /> : children}
    </div>
  );
}
