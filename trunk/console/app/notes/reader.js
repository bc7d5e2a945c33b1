// A note, rendered.

/** @import { Api, Context, Fields, MarkdownNode, Ref } from '../types.js' */
/** @import { Resolver } from './markdown.js' */
import { attachmentList, downloadAttachment, readAttachments } from '../data/attachments.js';
import { openDocument } from '../data/drawer.js';
import { confirmDelete } from '../share/delete.tsx';
import { findDocument } from '../model/documents.js';
import { baseName } from '../model/format.js';
import { allowingStale } from '../model/spaces.js';
import { attachmentsOf, fieldsOf, summary, titleOf } from '../model/values.js';
import { badge, durabilityBadge, empty, notice, time, warningNotices } from '../ui/blocks.js';
import { button, linkButton, showError } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { dataUrl } from '../ui/files.js';
import { live } from '../ui/live.js';
import { href } from '../ui/route.js';
import { backLink } from '../ui/split.js';
import { decode, findAttachment, findNote } from './links.js';
import { checkbox, plainText, renderMarkdown } from './markdown.js';

/** Larger pictures are offered as downloads. */
const PICTURE_BYTES_MAX = 20e6;

/** @type {(context: Context, ref: Ref) => Node[]} */
export function noteReader(context, ref) {
  const { backend } = context;
  const gone = empty(
    'notes',
    'This note does not exist',
    'It may have been deleted.',
    linkButton('All notes', href('notes')),
  );
  const loadContent = async () => {
    const note = await findDocument(allowingStale(backend), ref);
    const fields = fieldsOf(note?.fields);
    return (
      note && {
        fields,
        tree: await backend.call('console.markdown', {
          text: typeof fields.body === 'string' ? fields.body : '',
        }),
      }
    );
  };
  const loadState = async () => {
    /** @type {string[]} */
    const warnings = [];
    return { note: await findDocument(allowingStale(backend, warnings), ref), warnings };
  };
  // Two regions, so that a confirmation does not redraw the text and reload its pictures.
  return [
    live(context, loadState, ({ note, warnings }) =>
      warnings.length > 0
        ? [h('div.toolbar', backLink('notes', 'All notes'), badge('Read-only', 'warn')), warningNotices(warnings)]
        : note && toolbar(context, ref, note),
    ),
    live(context, loadContent, (content) =>
      content ? article(context, ref, content.fields, content.tree) : gone,
    ),
  ];
}

/** @type {(context: Context, ref: Ref, note: Api['Document']) => (Node | false)[]} */
function toolbar(context, ref, note) {
  const remove = () =>
    confirmDelete(context, { ref, title: titleOf(note.fields, 'Untitled'), onDeleted: () => (location.hash = href('notes')) });
  const isText = ['string', 'undefined'].includes(typeof fieldsOf(note.fields).body);
  return [
    h(
      'div.toolbar',
      backLink('notes', 'All notes'),
      durabilityBadge(note.durability),
      h('small.grow.clip', note.updated_ms ? time(note.updated_ms) : ''),
      button('', () => openDocument(context, ref, 'History'), {
        kind: 'quiet',
        icon: 'timeline',
        label: 'History',
      }),
      button('', remove, { kind: 'quiet', icon: 'trash', label: 'Delete note' }),
      isText
        ? linkButton('Edit', href('notes', { id: baseName(ref.path), mode: 'edit' }))
        : button('Edit', () => openDocument(context, ref)),
    ),
    Boolean(note.conflicts) &&
      notice(
        'warn',
        'This note has conflicting edits. ',
        h('a', { href: href('conflicts') }, 'Compare them'),
      ),
  ];
}

/** @type {(context: Context, ref: Ref, fields: Fields, tree: MarkdownNode[]) => (Node | false)[]} */
function article(context, ref, fields, tree) {
  const [title, local, first] = [titleOf(fields, 'Untitled'), resolver(context, ref, fields), tree.at(0)];
  const repeatsTitle = typeof first === 'object' && first.tag === 'heading' && plainText(first) === title;
  const { tags, items } = fields;
  return [
    h('h2.note-title', { dir: 'auto' }, title),
    Array.isArray(tags) &&
      h(
        'div.actions',
        tags.map((tag) => badge(`#${summary(tag)}`)),
      ),
    h(
      'article.prose',
      { dir: 'auto' },
      tree.slice(repeatsTitle ? 1 : 0).map((node) => renderMarkdown(node, local)),
      Array.isArray(items) &&
        h(
          'ul',
          items.map(fieldsOf).map((one) => h('li', checkbox(one.checked === true), summary(one.text))),
        ),
    ),
    attachmentList(context.backend, ref, attachmentsOf(fields)),
  ];
}

/** @type {(context: Context, ref: Ref, fields: Fields) => Resolver} */
function resolver({ backend }, ref, fields) {
  const files = attachmentsOf(fields);
  const pictures = files.filter(({ type, bytes }) => type.startsWith('image/') && bytes <= PICTURE_BYTES_MAX);
  /** @type {ReturnType<typeof readAttachments> | undefined} */
  let contents;
  /** @param {string} target */
  const follow = async (target) => {
    const file = findAttachment(files, target);
    if (file) return downloadAttachment(backend, ref, files, file);
    const [name, section = ''] = target.split('#').map(decode);
    if (!name) return scrollToHeading(section);
    const path = await findNote(allowingStale(backend), typeof fields.path === 'string' ? fields.path : '', name);
    if (!path) throw new Error(`There is no note “${name}”.`);
    location.hash = href('notes', { id: baseName(path) });
  };
  /** @type {Resolver['link']} */
  const link = (target, label) => {
    /** @param {Event} event */
    const onclick = (event) => {
      event.preventDefault();
      follow(target).catch(showError);
    };
    return h('a', { href: location.hash, onclick }, label);
  };
  /** @type {Resolver['image']} */
  const image = (target, alt) => {
    const file = findAttachment(pictures, target);
    if (!file) return link(target, alt || target);
    const element = h('img', { alt: alt || file.name, 'aria-busy': 'true' });
    const load = async () => {
      const content = (await (contents ??= readAttachments(backend, ref, files, pictures)))[
        pictures.indexOf(file)
      ];
      if (!content) throw new Error('no connected device has it');
      [element.src, element.ariaBusy] = [await dataUrl(content, file.type), null];
    };
    load().catch((error) =>
      element.replaceWith(h('span.blocked', `Cannot show ${file.name}: ${error.message}`)),
    );
    return element;
  };
  return { link, image };
}

/** @param {string} name */
function scrollToHeading(name) {
  /** @param {string} text */
  const slug = (text) => text.toLowerCase().replace(/[^\p{L}\p{N}]/gu, '');
  [...document.querySelectorAll('.prose :is(h3, h4, h5, h6)')]
    .find((heading) => slug(heading.textContent) === slug(name))
    ?.scrollIntoView();
}
