// Shows where other people are typing.

/** @import { StateEffectType, Text } from '@codemirror/state' */
/**
 * Texts differ while edits are in flight, so a cursor also names the text before it.
 * @typedef {{ id: string, name: string, at: number, before: string }} Cursor
 * @typedef {{ device: string, session: string, name: string, value: unknown }} Peer
 */
import { StateEffect, StateField } from '@codemirror/state';
import { Decoration, EditorView, ViewPlugin, WidgetType } from '@codemirror/view';

const PUBLISH_DELAY_MS = 300;
/** Presence expires after 30 seconds. */
const RENEW_MS = 10_000;
const CONTEXT_CHARACTERS = 24;

/** @type {StateEffectType<Cursor[]>} */
const setCursors = StateEffect.define();

const COLOR = 'var(--peer-color, #b3400c)';
const theme = EditorView.baseTheme({
  '.cm-peer': { position: 'relative', margin: '0 -1px', borderLeft: `2px solid ${COLOR}` },
  '.cm-peer::after': {
    content: 'attr(data-name)',
    position: 'absolute',
    inset: 'auto auto 90% -2px',
    padding: '0 4px',
    borderRadius: '4px',
    background: COLOR,
    color: 'var(--peer-text, white)',
    font: '600 0.6875rem/1.3 system-ui',
    whiteSpace: 'nowrap',
    pointerEvents: 'none',
  },
});

class Caret extends WidgetType {
  /** @param {string} name */
  constructor(name) {
    super();
    this.name = name;
  }

  /** @param {Caret} other */
  eq(other) {
    return other.name === this.name;
  }

  toDOM() {
    const caret = Object.assign(document.createElement('span'), { className: 'cm-peer' });
    caret.dataset.name = this.name;
    caret.setAttribute('aria-hidden', 'true');
    return caret;
  }
}

/** @param {Text} doc @param {Cursor} cursor */
function locate(doc, { at, before }) {
  const [text, from] = [doc.toString(), at - before.length];
  const starts = [text.lastIndexOf(before, from), text.indexOf(before, from)];
  const ends = starts.filter((start) => start >= 0).map((start) => start + before.length);
  return ends.sort((a, b) => Math.abs(a - at) - Math.abs(b - at)).at(0);
}

/** @param {Cursor} cursor */
const caretOf = ({ name, at }) => Decoration.widget({ widget: new Caret(name), side: 1 }).range(at);

const field = StateField.define({
  create: () => /** @type {Cursor[]} */ ([]),
  update(old, { effects, changes, newDoc }) {
    const moved = old.map((cursor) => ({ ...cursor, at: changes.mapPos(cursor.at, 1) }));
    /** @type {Cursor[]} */
    const cursors = effects.find((effect) => effect.is(setCursors))?.value ?? moved;
    return cursors.map((cursor) => {
      const at = locate(newDoc, cursor) ?? moved.find(({ id }) => id === cursor.id)?.at;
      return { ...cursor, at: Math.min(at ?? cursor.at, newDoc.length) };
    });
  },
  provide: (self) =>
    EditorView.decorations.from(self, (cursors) => Decoration.set(cursors.map(caretOf), true)),
});

/** @type {(peer: Peer) => Cursor[]} */
function cursorOf({ device, session, name, value }) {
  const { at, before } = Object(value);
  const isValid = Number.isInteger(at) && at >= 0 && typeof before === 'string';
  return isValid ? [{ id: device + session, name, at, before }] : [];
}

/**
 * Failures only hide the cursors until the next renewal.
 * @type {typeof import('./index.js').sharedCursors}
 */
export function sharedCursors(channel) {
  const plugin = ViewPlugin.define((view) => {
    let isOpen = true;
    /** @type {ReturnType<typeof setTimeout> | undefined} */
    let timer;
    /** @type {(() => void) | undefined} */
    let unwatch;
    /** @param {Peer[]} peers */
    const show = (peers) => {
      if (isOpen) view.dispatch({ effects: setCursors.of(peers.flatMap(cursorOf)) });
    };
    const publish = () => {
      timer = undefined;
      const at = view.state.selection.main.head;
      const before = view.state.sliceDoc(Math.max(at - CONTEXT_CHARACTERS, 0), at);
      channel.set({ at, before: before.replace(/^\p{Surrogate}/u, '') }).catch(() => {});
      unwatch ??= channel.watch(show, () => {
        unwatch = undefined;
        show([]);
      });
    };
    const schedule = () => (timer ??= setTimeout(publish, PUBLISH_DELAY_MS));
    const renewal = setInterval(schedule, RENEW_MS);
    schedule();
    return {
      update: ({ selectionSet, docChanged }) => (selectionSet || docChanged) && schedule(),
      destroy() {
        isOpen = false;
        unwatch?.();
        clearTimeout(timer);
        clearInterval(renewal);
        channel.set(null).catch(() => {});
      },
    };
  });
  return [field, plugin, theme];
}
