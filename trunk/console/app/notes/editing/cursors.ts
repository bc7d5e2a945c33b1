// Shows where the other people in a shared note are typing.

import { StateEffect, StateField, type Text } from '@codemirror/state';
import { Decoration, EditorView, ViewPlugin, WidgetType } from '@codemirror/view';
import { fieldsOf } from '../../model/values.js';
import type { Api, Backend } from '../../types.js';
import { h } from '../../ui/dom.js';

const PUBLISH_DELAY_MS = 300;
/** Presence expires after 30 seconds. */
const RENEW_MS = 10_000;
const CONTEXT_CHARACTERS = 24;

/** Texts differ while edits are in flight, so a cursor also names the text before it. */
interface Cursor {
  id: string;
  name: string;
  at: number;
  before: string;
}

const setCursors = StateEffect.define<Cursor[]>();

class Caret extends WidgetType {
  name: string;

  constructor(name: string) {
    super();
    this.name = name;
  }

  eq(other: Caret) {
    return other.name === this.name;
  }

  toDOM() {
    return h('span.peer', { 'data-name': this.name, 'aria-hidden': 'true' });
  }
}

function locate(doc: Text, { at, before }: Cursor) {
  const [text, from] = [doc.toString(), at - before.length];
  const starts = [text.lastIndexOf(before, from), text.indexOf(before, from)];
  const ends = starts.filter((start) => start >= 0).map((start) => start + before.length);
  return ends.sort((a, b) => Math.abs(a - at) - Math.abs(b - at)).at(0);
}

const field = StateField.define<Cursor[]>({
  create: () => [],
  update(old, { effects, changes, newDoc }) {
    const moved = old.map((cursor) => ({ ...cursor, at: changes.mapPos(cursor.at, 1) }));
    const cursors: Cursor[] = effects.find((effect) => effect.is(setCursors))?.value ?? moved;
    return cursors.map((cursor) => {
      const at = locate(newDoc, cursor) ?? moved.find(({ id }) => id === cursor.id)?.at;
      return { ...cursor, at: Math.min(at ?? cursor.at, newDoc.length) };
    });
  },
  provide: (self) =>
    EditorView.decorations.from(self, (cursors) => {
      const caret = ({ name, at }: Cursor) =>
        Decoration.widget({ widget: new Caret(name), side: 1 }).range(at);
      return Decoration.set(cursors.map(caret), true);
    }),
});

function cursorOf({ device, session, name, value }: Api['Present']): Cursor[] {
  const { at, before } = fieldsOf(value);
  const isValid = typeof at === 'number' && Number.isInteger(at) && typeof before === 'string';
  return isValid && at >= 0 ? [{ id: device + session, name, at, before }] : [];
}

/** `backend` serves the note's space. Failures only hide the cursors until the next renewal. */
export function sharedCursors(backend: Backend, path: string, session: string) {
  const plugin = ViewPlugin.define((view) => {
    const closed = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    let watching: Promise<unknown> | undefined;
    const send = (value: unknown) =>
      backend.call('presence.set', { path, session, value }).catch(() => {});
    const onEvent = ({ peers }: { peers: Api['Present'][] }) => {
      const others = peers.filter((peer) => peer.session !== session).flatMap(cursorOf);
      if (!closed.signal.aborted) view.dispatch({ effects: setCursors.of(others) });
    };
    const publish = () => {
      timer = undefined;
      const at = view.state.selection.main.head;
      const before = view.state.sliceDoc(Math.max(at - CONTEXT_CHARACTERS, 0), at);
      send({ at, before: before.replace(/^\p{Surrogate}/u, '') });
      watching ??= backend
        .call('presence.watch', { path }, { signal: closed.signal, onEvent })
        .catch(() => onEvent({ peers: [] }))
        .finally(() => (watching = undefined));
    };
    const schedule = () => (timer ??= setTimeout(publish, PUBLISH_DELAY_MS));
    const renewal = setInterval(schedule, RENEW_MS);
    schedule();
    return {
      update: ({ selectionSet, docChanged }) => (selectionSet || docChanged) && schedule(),
      destroy() {
        closed.abort();
        clearTimeout(timer);
        clearInterval(renewal);
        send(null);
      },
    };
  });
  return [field, plugin];
}
