// Markdown as one line of plain text, for lists.

import { type Tree, isTag, parseMarkdown, textOf } from './tree.ts';

/** How much of a note an excerpt is taken from. */
export const EXCERPT_SOURCE_MAX = 400;

const INLINE = new Set(['link', 'em', 'strong', 's', 'sub', 'sup', 'mark', 'code', 'hashtag', 'math']);

/** The start of a note without markup, pictures, or a heading that repeats `title`. */
export function excerpt(markdown: string, title?: string) {
  const start = markdown.slice(0, EXCERPT_SOURCE_MAX);
  const isCut = start.length === EXCERPT_SOURCE_MAX;
  const whole = isCut ? start.replace(/!?\[+[^[\]]*(\](\([^)]*)?)?$/, '') : start;
  return withoutTitle(parseMarkdown(whole), title).map(words).join('').replace(/\s+/g, ' ').trim();
}

export const withoutTitle = (blocks: Tree[], title?: string) =>
  isTag(blocks[0], 'heading') && textOf(blocks[0]) === title ? blocks.slice(1) : blocks;

function words(node: Tree): string {
  if (typeof node === 'string') return node;
  if (node.tag === 'embed') return ' ';
  const text = node.children.map(words).join('');
  return INLINE.has(node.tag) ? text : ` ${text} `;
}
