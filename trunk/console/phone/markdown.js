// Parses Markdown into the tree that `src/markdown.rs` gives the desktop console. Raw HTML stays
// text. The Rust parser is not used here, because it would enlarge every app's WebAssembly module.

/** @import { StateInline, Token } from 'markdown-it' */
/** @import { MarkdownNode } from '../app/types.js' */
import markdownIt from 'markdown-it';

/** Deeper nesting is flattened, so that rendering cannot overflow the stack. */
const DEPTH_MAX = 32;

const WIKI_LINK = /(!?)\[\[([^[\]|\n]+)(?:\|([^[\]\n]*))?\]\]/y;

const parser = markdownIt({ html: false });
// The renderer checks link targets.
parser.validateLink = () => true;
parser.normalizeLink = String;
parser.inline.ruler.before('link', 'wiki', wikiLink);

/** @param {string} text */
export const parseMarkdown = (text) => tree(parser.parse(text, {}));

/** @type {(tag: string, children?: MarkdownNode[], value?: unknown) => Exclude<MarkdownNode, string>} */
const element = (tag, children = [], value) => ({ tag, children, ...(value != null && { value: `${value}` }) });

/** @type {(state: StateInline, silent: boolean) => boolean} */
function wikiLink(state, silent) {
  WIKI_LINK.lastIndex = state.pos;
  const [all, embed, target = '', label] = WIKI_LINK.exec(state.src) ?? [];
  if (!all || state.pos + all.length > state.posMax) return false;
  if (!silent) {
    Object.assign(state.push('wiki', embed ? 'image' : 'link', 0), { info: target, content: label || target });
  }
  state.pos += all.length;
  return true;
}

/** @type {(tokens: Token[] | null) => MarkdownNode[]} */
function tree(tokens) {
  const open = [element('root')];
  for (const token of tokens ?? []) {
    if (token.hidden || token.tag === 'tbody') continue;
    const parent = open[open.length - 1];
    if (token.nesting < 0) open.pop();
    else if (token.nesting === 0) {
      const startsItem = parent.children.length === 0 && open.slice(-2).some(({ tag }) => tag === 'li');
      for (const node of startsItem ? withTask(leaves(token)) : leaves(token)) parent.children.push(node);
    } else if (open.length > DEPTH_MAX) open.push(parent);
    else {
      const child = container(token);
      parent.children.push(child);
      open.push(child);
    }
  }
  return open[0].children;
}

/** @param {Token} token */
function container(token) {
  if (token.type === 'heading_open') return element('heading', [], token.tag.slice(1));
  if (token.tag === 'a') return element('link', [], token.attrGet('href'));
  if (token.tag === 'ol') return element('ol', [], token.attrGet('start') ?? 1);
  return element(token.tag === 's' ? 'del' : token.tag);
}

/** @type {(token: Token) => MarkdownNode[]} */
function leaves(token) {
  const { type, tag, content } = token;
  if (type === 'inline') return tree(token.children);
  if (type === 'wiki') return [element(tag, [content], token.info)];
  if (type === 'image') return [element('image', tree(token.children), token.attrGet('src'))];
  if (tag === 'code') return [element(token.block ? 'pre' : 'code', [content])];
  if (tag === 'br' || tag === 'hr') return [element(tag)];
  return content ? [content] : [];
}

/** @param {MarkdownNode[]} nodes */
function withTask(nodes) {
  const [, mark, rest] = (typeof nodes[0] === 'string' && /^\[([ xX])\] +(.*)/s.exec(nodes[0])) || [];
  return mark ? [element('task', [], mark !== ' '), rest ?? '', ...nodes.slice(1)] : nodes;
}
