// markdown-it with Obsidian's additions: wiki links, tags, math and comments. HTML stays text.

import markdownIt, { type StateBlock, type StateInline } from 'markdown-it';
import footnote from 'markdown-it-footnote';
import mark from 'markdown-it-mark';
import { TAG, WIKI_LINK } from './scan.ts';

export const parser = markdownIt({ html: false, linkify: true }).use(footnote).use(mark);
// The view checks link targets.
parser.validateLink = () => true;
parser.normalizeLink = String;
// Otherwise a file name such as `plan.md` becomes a web address.
parser.linkify.set({ fuzzyLink: false });

inline('wiki', WIKI_LINK);
inline('hashtag', TAG);
inline('comment', /%%[^]*?%%|<!--(?:(?!<!--)[^])*?-->/);
inline('math_block', /\$\$([^$]+)\$\$/);
inline('math', /\$(?!\s)([^$\n`]+)(?<!\s)\$(?!\d)/);
inline('anchor', /(?<!\S)\^([\w-]+)$/);
inline('hardbreak', /<br ?\/?>/);
for (const tag of ['sup', 'sub', 'del']) inline(tag, new RegExp(`<${tag}>([^<\\n]+)</${tag}>`));
fenced('comment', '%%');
fenced('math_block', '$$');

/** Adds a token whose `content` is the pattern's first group, and whose `markup` is the match. */
function inline(type: string, pattern: RegExp) {
  const sticky = new RegExp(pattern.source, 'uy');
  parser.inline.ruler.before('link', type, (state: StateInline, silent: boolean) => {
    sticky.lastIndex = state.pos;
    const match = sticky.exec(state.src);
    if (!match || sticky.lastIndex > state.posMax) return false;
    const [markup, content = '', info = ''] = match;
    if (!silent) Object.assign(state.push(type, '', 0), { markup, content, info });
    state.pos += markup.length;
    return true;
  });
}

/** Adds a block that starts and ends with `fence`, and may contain empty lines. */
function fenced(type: string, fence: string) {
  const rule = (state: StateBlock, start: number, end: number, silent: boolean) => {
    const line = (at: number) =>
      state.src.slice(state.bMarks[at] + state.tShift[at], state.eMarks[at]).trimEnd();
    if (line(start).lastIndexOf(fence) !== 0) return false;
    let last = start + 1;
    while (last < end && !line(last).includes(fence)) last += 1;
    if (last === end || !line(last).endsWith(fence)) return false;
    if (silent) return true;
    const text = state.getLines(start, last + 1, state.blkIndent, false).trim();
    state.push(type, '', 0).content = text.slice(fence.length, -fence.length);
    state.line = last + 1;
    return true;
  };
  parser.block.ruler.before('fence', type, rule);
}
