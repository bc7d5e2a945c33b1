// Components that Contacts, Calendar, Bookmarks and Files share.

import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Notice, type Parent } from '../components/blocks.tsx';
import { Button, LinkButton } from '../components/controls.tsx';
import { usePod } from '../hooks/pod.ts';
import { confirmDelete } from '../share/delete.tsx';
import { shareNotes } from '../share/share.tsx';
import { href } from '../ui/route.js';
import { type Item, refOf } from './items.ts';
import { webUrl } from './text.ts';
import './records.css';

const PAGE_ITEMS = 120;

/** Whether the element that gets the returned ref is on the screen, or close to it. */
export function useVisible<E extends Element>() {
  const ref = useRef<E>(null);
  const [visible, setVisible] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver(
      (changes) => setVisible(Boolean(changes.at(-1)?.isIntersecting)),
      { rootMargin: '200px' },
    );
    if (ref.current) observer.observe(ref.current);
    return () => observer.disconnect();
  }, []);
  return [ref, visible] as const;
}

type GrowingProps<T> = { items: T[]; children: (shown: T[]) => ComponentChildren };

/** Renders the start of a long list, and more of it as the user scrolls. */
export function Growing<T>({ items, children }: GrowingProps<T>) {
  const [limit, setLimit] = useState(PAGE_ITEMS);
  return (
    <>
      {children(items.slice(0, limit))}
      {items.length > limit && <More key={limit} show={() => setLimit(limit + PAGE_ITEMS)} />}
    </>
  );
}

function More({ show }: { show: () => void }) {
  const [ref, visible] = useVisible<HTMLButtonElement>();
  useEffect(() => {
    if (visible) show();
  }, [visible]);
  return (
    <button ref={ref} class="button quiet" onClick={show}>
      Show more
    </button>
  );
}

/** A dialog that is open while the address names it. Closing it goes to `back`. */
export function RouteDialog(props: Parent<{ title: string; back: string; class?: string }>) {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => ref.current?.showModal(), []);
  const leave = () => location.replace(props.back);
  return (
    <dialog ref={ref} class={props.class} aria-label={props.title} onClose={leave}>
      <div class="dialog-head">
        <h2>{props.title}</h2>
        <Button kind="quiet" icon="close" label="Close" onClick={() => ref.current?.close()} />
      </div>
      <div class="dialog-body stack">{props.children}</div>
    </dialog>
  );
}

export const ConflictNotice = ({ item }: { item: Item }) =>
  item.conflicts ? (
    <Notice tone="warn">
      This was changed in two places at once. <a href={href('conflicts')}>Compare the versions</a>
    </Notice>
  ) : null;

export function ImportLink() {
  const canImport = usePod().backend.importKinds.length > 0;
  return canImport ? <LinkButton href={href('import')}>Import</LinkButton> : null;
}

export function WebLink({ url, children = url }: Parent<{ url: string }>) {
  const target = webUrl(url);
  if (!target) return <>{children}</>;
  return (
    <a href={target.href} target="_blank" rel="noopener noreferrer">
      {children}
    </a>
  );
}

/** A labelled value in a `<dl class="record-facts">`. */
export const Fact = ({ label, children }: Parent<{ label: string }>) =>
  children ? (
    <div>
      <dt>{label}</dt>
      <dd>{children}</dd>
    </div>
  ) : null;

interface ActionsProps {
  /** Further buttons. */
  children?: ComponentChildren;
  item: Item;
  title: string;
  /** The documents that are shared together. */
  paths?: string[];
  /** Where to go after the deletion. */
  back: string;
  edit(): unknown;
  remove?(): unknown;
}

export function ItemActions({ item, title, paths = [item.path], back, ...on }: ActionsProps) {
  const context = usePod();
  const { space } = item;
  const onDeleted = () => location.replace(back);
  const remove = () => confirmDelete(context, { title, space, ref: refOf(item), onDeleted });
  if (!item.place.writable) return <small>You can only read this.</small>;
  return (
    <div class="actions">
      <Button icon="edit" onClick={on.edit}>
        Edit
      </Button>
      <Button icon="spaces" onClick={() => shareNotes(context, { title, paths, space })}>
        Share
      </Button>
      {on.children}
      <Button icon="trash" label="Delete" onClick={on.remove ?? remove} />
    </div>
  );
}
