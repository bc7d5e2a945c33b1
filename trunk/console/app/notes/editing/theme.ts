// The editor's look. It is in a shadow root, which only the page's CSS variables reach.

import { HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { EditorView } from '@codemirror/view';
import { tags } from '@lezer/highlight';

const highlights = HighlightStyle.define([
  { tag: tags.heading1, fontSize: '1.45em', fontWeight: '650' },
  { tag: tags.heading2, fontSize: '1.25em', fontWeight: '650' },
  { tag: [tags.heading, tags.strong], fontWeight: '650' },
  { tag: tags.emphasis, fontStyle: 'italic' },
  { tag: tags.strikethrough, textDecoration: 'line-through' },
  { tag: [tags.link, tags.url], color: 'var(--good)' },
  { tag: [tags.monospace, tags.atom], fontFamily: 'var(--mono)', fontSize: '0.9em' },
  { tag: [tags.processingInstruction, tags.quote, tags.comment], color: 'var(--muted)' },
]);

const layout = EditorView.theme({
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { font: 'inherit', fontSize: '1rem', lineHeight: '1.7', overflow: 'visible' },
  '.cm-content': { minHeight: '45dvh', caretColor: 'var(--text)' },
  '.cm-line': { padding: '0 1px' },
  '.cm-placeholder': { color: 'var(--muted)' },
  '.cm-task': { display: 'inline-block', paddingInline: '2px 10px', cursor: 'pointer' },
  '.cm-task input': {
    width: '18px',
    height: '18px',
    margin: '0',
    verticalAlign: '-3px',
    accentColor: 'var(--good)',
    cursor: 'inherit',
  },
  '.cm-done': { color: 'var(--muted)', textDecoration: 'line-through' },
  '.cm-picture img': {
    maxWidth: 'calc(100% - 4px)',
    maxHeight: '60vh',
    borderRadius: '6px',
    objectFit: 'contain',
    verticalAlign: 'middle',
  },
  '.cm-picture img[aria-busy]': { opacity: '0' },
  '.cm-picture .drawing': { background: 'light-dark(transparent, #e9ecef)' },
  '.cm-picture .blocked, .cm-picture a': { color: 'var(--muted)', fontSize: '0.875rem' },
  '.cm-tooltip': {
    overflow: 'hidden',
    border: '1px solid var(--edge)',
    borderRadius: '8px',
    background: 'var(--surface)',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul': { fontFamily: 'inherit', maxHeight: '16em' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li': { padding: '10px 12px' },
  '.cm-tooltip-autocomplete ul li[aria-selected]': {
    background: 'var(--good-fill)',
    color: 'var(--good)',
  },
  '.cm-peer': { '--peer-color': 'var(--warn)', '--peer-text': 'var(--surface)' },
});

export const theme = [layout, syntaxHighlighting(highlights)];
