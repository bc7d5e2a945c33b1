// Renders Markdown. Only the elements named here can appear, and nothing remote is loaded.

import { type ComponentChildren, h } from 'preact';
import { mediaOf, parentOf } from '../app/files/names.ts';
import { baseName } from '../app/model/format.js';
import { decode } from '../app/notes/markdown/scan.ts';
import { parser } from '../app/notes/markdown/syntax.ts';
import { type Tree, parseMarkdown, textOf } from '../app/notes/markdown/tree.ts';
import { usePicture } from './hooks.ts';
import type { SharedFile } from './listing.ts';

const PLAIN = new Set('p blockquote ul li em strong s sub sup mark code pre thead tbody tr th td'.split(' '));
const ALIASES = new Map(Object.entries({ callout: 'blockquote', title: 'strong', footnotes: 'ol', footnote: 'li' }));
const FRONT_MATTER = /^---\r?\n(?:[^]*?\n)?---\r?(?:\n|$)/;
const PICTURE_BYTES_MAX = 20e6;

export const isMarkdown = ({ path }: SharedFile) => /\.(md|markdown|mdx)$/i.test(path);

interface Props {
  text: string;
  file: SharedFile;
  files: SharedFile[];
  showsHiddenText: boolean;
  open(file: SharedFile): void;
}

export function Note({ text, file, files, open, showsHiddenText }: Props) {
  // Each of several notes is followed by its attachments, except those that an earlier one has.
  const at = files.indexOf(file);
  const end = files.findIndex((it, index) => index > at && !it.target && isMarkdown(it));
  const own = [...files.slice(at, end < 0 ? undefined : end), ...files.slice(0, at).reverse()];
  const find = (target: string) => {
    const [path] = target.split('#');
    const name = baseName(path).toLowerCase();
    const named = files.filter((it) => [name, `${name}.md`].includes(baseName(it.path).toLowerCase()));
    const isNear = (it: SharedFile) => parentOf(it.path) === parentOf(file.path);
    const exact = own.find((it) => path && decode(it.target) === path);
    return exact ?? named.find((it) => it.path.endsWith(path)) ?? named.find(isNear) ?? named.at(0);
  };
  const reference = (target: string, label: ComponentChildren, alt?: string) => {
    if (/^(https?:\/\/|mailto:)/i.test(target)) {
      return <a href={target} target="_blank" rel="noreferrer">{label}</a>;
    }
    const found = find(target);
    if (!found) return label;
    const isShown = alt !== undefined && mediaOf(found.path)?.kind === 'image';
    if (isShown && found.bytes <= PICTURE_BYTES_MAX) return <Picture file={found} alt={alt} />;
    return <button class="reference" onClick={() => open(found)}>{label}</button>;
  };
  const render = (node: Tree): ComponentChildren => {
    if (typeof node === 'string') return node;
    const [{ tag, value }, children] = [node, node.children.map(render)];
    switch (tag) {
      case 'link':
        return reference(value, children);
      case 'embed':
        return reference(value, textOf(node) || value, textOf(node));
      case 'heading':
        // The page's title takes the first level.
        return h(`h${Math.min(Number(value) + 1, 6)}`, {}, children);
      case 'task':
        return <label><input type="checkbox" checked={Boolean(node.mark)} disabled /> {children}</label>;
      case 'footnote_ref':
        return <sup>[{value}]</sup>;
      case 'ol':
        return <ol start={Number(value)}>{children}</ol>;
      case 'table':
        return <div class="table" tabindex={0}><table>{children}</table></div>;
      case 'br':
      case 'hr':
        return h(tag, {});
      default:
        return PLAIN.has(tag) || ALIASES.has(tag) ? h(ALIASES.get(tag) ?? tag, {}, children) : children;
    }
  };
  parser[showsHiddenText ? 'disable' : 'enable']('comment');
  const properties = showsHiddenText && FRONT_MATTER.exec(text)?.[0];
  return (
    <article>
      {properties && <pre>{properties.trim()}</pre>}
      {parseMarkdown(text.replace(FRONT_MATTER, '')).map(render)}
    </article>
  );
}

function Picture({ file, alt }: { file: SharedFile; alt: string }) {
  const { value, error } = usePicture(file, mediaOf(file.path)?.type ?? '');
  if (error !== undefined) return <small>{baseName(file.path)} cannot be loaded.</small>;
  return <img src={value} alt={alt || baseName(file.path)} aria-busy={value ? undefined : true} />;
}
