// Parses Markdown into a tree of plain data.

import type { Token } from 'markdown-it';
import { BOX, decode, isLocal } from './scan.ts';
import { parser } from './syntax.ts';

/** Deeper nesting is flattened, so that rendering cannot overflow the stack. */
const DEPTH_MAX = 32;

const TASK = new RegExp(`^${BOX.source}(?: +|$)`);
const CALLOUT = /^\[!([\w-]+)\]([+-]?) */;

export type Tree = string | Branch;

export interface Branch {
  tag: string;
  children: Tree[];
  /** A link's target, a heading's level, a task's source line, a callout's type, and so on. */
  value: string;
  /** A task's mark, or a callout's fold sign. */
  mark?: string;
  /** A block's first source line, counted from 0, and the line after its last. */
  lines?: [number, number];
}

export const parseMarkdown = (text: string) => build(parser.parse(text, {}));

export const parseInline = (text: string) => build(parser.parseInline(text, {}));

export const isTag = (node: Tree | undefined, tag: string) =>
  typeof node === 'object' && node.tag === tag;

export const textOf = (node: Tree): string =>
  typeof node === 'string' ? node : node.children.map(textOf).join('');

/** Makes `My heading!` and `my-heading` equal. */
export const slug = (text: string) => text.toLowerCase().replace(/[^\p{L}\p{N}^]/gu, '');

/** The blocks under a heading, or the block marked `^id`. Empty if there is none. */
export function sectionOf(blocks: Tree[], name: string): Tree[] {
  const branches = blocks.filter((node) => typeof node === 'object');
  if (name.startsWith('^')) {
    const has = (node: Tree): boolean =>
      typeof node === 'object' &&
      (node.tag === 'anchor' ? node.value === name.slice(1) : node.children.some(has));
    const at = branches.findIndex(has);
    // A marker on a line of its own names the block before it.
    return at < 0 ? [] : branches.slice(textOf(branches[at]) ? at : Math.max(at - 1, 0), at + 1);
  }
  const headings = branches.filter(({ tag }) => tag === 'heading');
  const start = headings.find((heading) => slug(textOf(heading)) === slug(name));
  if (!start) return [];
  const end = headings.slice(headings.indexOf(start) + 1).find((it) => it.value <= start.value);
  return branches.slice(branches.indexOf(start), end && branches.indexOf(end));
}

const branch = (tag: string, children: Tree[] = [], value = ''): Branch =>
  ({ tag, children, value });

function build(tokens: Token[]): Tree[] {
  const open = [branch('root')];
  for (const [at, token] of tokens.entries()) {
    if (token.hidden) continue;
    const parent = open[open.length - 1];
    if (token.nesting < 0) {
      open.pop();
      if (parent.tag === 'blockquote') detectCallout(parent);
    } else if (token.nesting === 0) {
      const startsItem = token.type === 'inline' && tokens[at - 2]?.type === 'list_item_open';
      for (const node of startsItem ? itemStart(token) : leaves(token)) parent.children.push(node);
    } else if (open.length > DEPTH_MAX) open.push(parent);
    else {
      const child = located(container(token), token);
      parent.children.push(child);
      open.push(child);
    }
  }
  return open[0].children;
}

const located = (node: Branch, { map }: Token): Branch => (map ? { ...node, lines: map } : node);
const attribute = (token: Token, name: string) => String(token.attrGet(name) ?? '');
const footnoteNumber = (token: Token) => String((token.meta as { id: number }).id + 1);
const target = (url: string) => (isLocal(url) ? decode(url) : url);

function container(token: Token) {
  const { type, tag } = token;
  if (type === 'heading_open') return branch('heading', [], tag.slice(1));
  if (type === 'footnote_block_open') return branch('footnotes');
  if (type === 'footnote_open') return branch('footnote', [], footnoteNumber(token));
  if (tag === 'a') return branch('link', [], target(attribute(token, 'href')));
  if (tag === 'ol') return branch('ol', [], attribute(token, 'start') || '1');
  return branch(tag, [], attribute(token, 'style').replace('text-align:', ''));
}

function leaves(token: Token): Tree[] {
  const { type, content, info, markup } = token;
  switch (type) {
    case 'inline':
      return build(token.children ?? []);
    case 'wiki': {
      const label = info || content.split('#').filter(Boolean).join(' › ');
      return [branch(markup.startsWith('!') ? 'embed' : 'link', [label], content.trim())];
    }
    case 'image':
      return [branch('embed', build(token.children ?? []), target(attribute(token, 'src')))];
    case 'hashtag':
    case 'math':
    case 'math_block':
      return [branch(type, [markup || content], content)];
    case 'sup':
    case 'sub':
    case 'del':
      return [branch(type === 'del' ? 's' : type, parseInline(content))];
    case 'anchor':
    case 'hr':
      return [branch(type, [], content)];
    case 'footnote_ref':
      return [branch(type, [], footnoteNumber(token))];
    case 'code_inline':
      return [branch('code', [content])];
    case 'code_block':
    case 'fence':
      return [located(branch('pre', [content], info.trim()), token)];
    case 'softbreak':
    case 'hardbreak':
      return [branch('br', [' '])];
    case 'comment':
      return [];
    default:
      return content ? [content] : [];
  }
}

function itemStart(token: Token): Tree[] {
  const nodes = leaves(token);
  const [first, ...rest] = nodes;
  const box = TASK.exec(token.content.split('\n')[0]);
  if (!box || !token.map || typeof first !== 'string') return nodes;
  // Later lines stay outside the label, where a tap on them would tick the box.
  const lineEnd = rest.findIndex((node) => isTag(node, 'br'));
  const below = lineEnd < 0 ? [] : [' ', ...rest.splice(lineEnd).slice(1)];
  const task = branch('task', [first.replace(TASK, ''), ...rest], String(token.map[0]));
  return [{ ...task, mark: box[1].trim() }, ...below];
}

/** Turns a quote that starts with `[!type]` into a callout, whose first child is its title. */
function detectCallout(quote: Branch) {
  const [paragraph, ...blocks] = quote.children;
  if (typeof paragraph !== 'object' || paragraph.tag !== 'p') return;
  const [first, ...rest] = paragraph.children;
  const match = typeof first === 'string' && CALLOUT.exec(first);
  if (!match) return;
  const lineEnd = rest.findIndex((node) => isTag(node, 'br'));
  const below = lineEnd < 0 ? [] : [branch('p', rest.splice(lineEnd).slice(1))];
  const type = match[1].toLowerCase();
  const title = branch('title', [match.input.slice(match[0].length), ...rest]);
  if (!textOf(title)) title.children = [type[0].toUpperCase() + type.slice(1)];
  Object.assign(quote, branch('callout', [title, ...below, ...blocks], type), { mark: match[2] });
}
