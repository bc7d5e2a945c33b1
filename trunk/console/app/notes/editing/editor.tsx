// CodeMirror, connected to a session.

import { acceptCompletion } from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap, indentWithTab } from '@codemirror/commands';
import { markdownKeymap, markdownLanguage } from '@codemirror/lang-markdown';
import { indentUnit } from '@codemirror/language';
import { Compartment, type EditorState } from '@codemirror/state';
import { EditorView, keymap, placeholder } from '@codemirror/view';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { bindSource, sharedCursors } from '../../../../../sdk/js/src/codemirror/index.js';
import { Button } from '../../components/controls.tsx';
import { useAbortable, usePod } from '../../hooks/pod.ts';
import { showError } from '../../ui/controls.js';
import { pickFiles } from '../../ui/files.js';
import { attachFiles } from '../attachments.tsx';
import { asText } from '../catalog/entry.ts';
import { type Handover, TOP } from '../position.ts';
import { useSource } from '../reading/source.ts';
import { useWorkspace } from '../workspace.ts';
import { checkboxes, toggleTask } from './checkboxes.ts';
import { FORMATS, HISTORY } from './commands.ts';
import { completion } from './completion.ts';
import { pictures } from './pictures.tsx';
import { showViewport, viewportOf } from './position.ts';
import { cursorChannel } from './presence.ts';
import type { NoteSession } from './session.ts';
import { theme } from './theme.ts';

const binding = new Compartment();
const presence = new Compartment();
const embeds = new Compartment();

const EXTENSIONS = [
  history(),
  markdownLanguage,
  indentUnit.of('\t'),
  keymap.of([{ key: 'Mod-Shift-Enter', run: toggleTask }]),
  keymap.of([...FORMATS, ...markdownKeymap, ...defaultKeymap, ...historyKeymap]),
  keymap.of([{ key: 'Tab', run: acceptCompletion }, indentWithTab]),
  placeholder('Start writing…'),
  theme,
  binding.of([]),
  presence.of([]),
  embeds.of([]),
  checkboxes,
  EditorView.lineWrapping,
  // Keeps the cursor clear of the toolbars and the phone's tab bar.
  EditorView.scrollMargins.of(() => ({ top: TOP, bottom: 80 })),
  EditorView.contentAttributes.of({
    'aria-label': 'Text',
    dir: 'auto',
    spellcheck: 'true',
    autocorrect: 'on',
    autocapitalize: 'sentences',
  }),
  // CodeMirror would insert the contents of a dropped text file.
  EditorView.domEventHandlers({ drop: ({ dataTransfer }) => Boolean(dataTransfer?.files.length) }),
];

/** The children go between the title and the text. */
type Props = { session: NoteSession; handover: Handover; children: ComponentChildren };

export function Editor({ session, handover, children }: Props) {
  const { view, host, title } = useEditorView(session, handover);
  usePictures(view);
  const attach = (files: File[]) => attachFiles(session, files, view);
  const take = (event: Event, data: DataTransfer | null) => {
    // Office programs put a picture of the copied text beside it.
    const isText = data?.types.includes('text/html') && data.types.includes('text/plain');
    if (!data?.files.length || (isText && event.type === 'paste')) return;
    event.preventDefault();
    attach([...data.files]).catch(showError);
  };
  const pick = async () => attach((await pickFiles('files')).map(({ file }) => file));
  const leaveTitle = (event: KeyboardEvent) => {
    if (event.key !== 'Enter' || event.isComposing) return;
    event.preventDefault();
    view.focus();
  };
  return (
    <div
      class="stack"
      onPasteCapture={(event) => take(event, event.clipboardData)}
      onDrop={(event) => take(event, event.dataTransfer)}
      onDragOver={(event) => event.dataTransfer?.types.includes('Files') && event.preventDefault()}
    >
      <div class="note-formats" onMouseDown={(event) => event.preventDefault()}>
        {HISTORY.map(({ label, icon, run, depth }) => (
          <Button
            kind="quiet"
            {...{ label, icon }}
            disabled={depth(view.state) === 0}
            onClick={() => run(view) && view.focus()}
          />
        ))}
        {FORMATS.map(({ label, icon, run }) => (
          <Button kind="quiet" {...{ label, icon }} onClick={() => run(view) && view.focus()} />
        ))}
        <Button kind="quiet" icon="attach" label="Attach" onClick={pick} />
      </div>
      <input
        ref={title}
        class="note-title"
        aria-label="Title"
        placeholder="Title"
        dir="auto"
        value={session.title}
        onInput={(event) => session.setTitle(event.currentTarget.value)}
        onBlur={() => session.save()}
        onKeyDown={leaveTitle}
      />
      {children}
      <div ref={host} />
    </div>
  );
}

function useEditorView(session: NoteSession, { viewport, measure }: Handover) {
  const { catalog, undo } = useWorkspace();
  const [host, title] = [useRef<HTMLDivElement>(null), useRef<HTMLInputElement>(null)];
  const origin = () => ({ ...session.address, file: asText(session.fields.path) });
  const { view, element } = useMemo(() => {
    const extensions = [EXTENSIONS, completion(catalog.index, origin)];
    return createView(undo.resume(session.address, session.text, extensions));
  }, []);
  useLayoutEffect(() => {
    host.current?.append(element);
    view.dispatch({ effects: binding.reconfigure(bindSession(session)) });
    session.sync();
    (session.title ? view : title.current)?.focus();
    measure.current = () => viewportOf(view);
    return () => {
      undo.keep(session.address, view.state);
      view.destroy();
      session.save();
    };
  }, []);
  useAbortable((signal) => viewport && showViewport(view, viewport, signal), []);
  const { backend, address } = session;
  useLayoutEffect(() => {
    const channel = cursorChannel(backend, address.path, session.id);
    const cursors = address.space ? sharedCursors(channel) : [];
    view.dispatch({ effects: presence.reconfigure(cursors) });
  }, [address.space, address.path]);
  return { view, host, title };
}

function usePictures(view: EditorView) {
  const [context, source] = [usePod(), useSource()];
  useLayoutEffect(() => {
    view.dispatch({ effects: embeds.reconfigure(pictures(context, source)) });
  }, [source.picture, source.files.map(({ target }) => target).join()]);
}

const bindSession = (session: NoteSession) =>
  bindSource((show) => {
    session.onChanges = show;
    return {
      type: (changes) => session.type(changes),
      close: () => (session.onChanges = undefined),
    };
  });

function createView(state: EditorState) {
  const element = document.createElement('div');
  // In a shadow root, CodeMirror adopts a style sheet. The CSP forbids its `<style>` element.
  const root = element.attachShadow({ mode: 'open' });
  return { view: new EditorView({ root, parent: root, state }), element };
}
