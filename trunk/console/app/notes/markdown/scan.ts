// Finds links, tags and checkboxes in Markdown source. Unlike the parser, this reports positions
// and is fast enough to run on every note.

/** Groups: the target and the label. A table escapes the bar between them. */
export const WIKI_LINK = /!?\[\[([^[\]|\n]+?)(?:\\?\|([^[\]\n]*))?\]\]/gu;
export const TAG = /(?<!\S)#(\p{N}*[\p{L}_][\p{L}\p{M}\p{N}_/-]*)/gu;

/** Two devices that change one box concurrently each leave a character in it. */
export const BOX = /\[([ xX]{1,4}|[-/?!>])\]/;

const INLINE_LINK = /\]\((?:<([^<>\n]+)>|((?:[^\s()]|\([^\s()]*\))+))(?: +"[^"\n]*")?\)/g;
/** Groups of these two: what precedes the target, and the target. */
const REFERENCE = /^( {0,3}\[[^^\]\n][^\]\n]*\]: +)([^\s<>]+)(?= +["'(]| *$)/gm;
const HTML_PICTURE = /(<img\s(?:[^<>\n]*?\s)?src=")([^"<>\n]+)"/g;
const CODE = /^[ \t>]*(`{3,}(?!.*`)|~{3,})[^]*?(?:^[ \t>]*\1|(?![^]))|(`{1,3})[^`\n].*?\2/gm;

export interface Replacement {
  from: number;
  to: number;
  insert: string;
}

/** A link to a note or file. The range covers its name, without a `#heading`. */
export interface Link {
  from: number;
  to: number;
  name: string;
  isWiki: boolean;
}

export const isLocal = (target: string) => !/^([a-z][a-z\d+.-]*:\S|\/\/)/i.test(target);

export function decode(text: string) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

const withoutCode = (text: string) => text.replace(CODE, (code) => '`'.repeat(code.length));

export function linksIn(text: string): Link[] {
  const prose = withoutCode(text);
  const link = (from: number, target: string, isWiki: boolean) => {
    const [name] = target.split('#');
    return { from, to: from + name.length, name: isWiki ? name.trim() : decode(name), isWiki };
  };
  const wiki = [...prose.matchAll(WIKI_LINK)].map((match) =>
    link(match.index + match[0].indexOf('[[') + 2, match[1], true),
  );
  const inline = [...prose.matchAll(INLINE_LINK)]
    .map((match) => link(match.index + (match[1] ? 3 : 2), match[1] || match[2], false));
  const others = [...prose.matchAll(REFERENCE), ...prose.matchAll(HTML_PICTURE)].map((match) =>
    link(match.index + match[1].length, match[2], false),
  );
  const local = [...inline, ...others].filter(({ name }) => isLocal(name));
  return [...wiki, ...local].filter(({ name }) => name).sort((a, b) => a.from - b.from);
}

export function tagsIn(text: string) {
  const prose = withoutCode(text).replace(WIKI_LINK, '_');
  return [...new Set(Array.from(prose.matchAll(TAG), (match) => match[1]))];
}

/** Sets the checkbox on a line, counted from 0. Lines end with LF. */
export function setTask(text: string, line: number, isDone: boolean): Replacement[] {
  const lines = text.split('\n');
  const column = lines.at(line)?.search(BOX) ?? -1;
  if (column < 0) return [];
  const from = lines.slice(0, line).reduce((sum, { length }) => sum + length + 1, column + 1);
  return [{ from, to: text.indexOf(']', from), insert: isDone ? 'x' : ' ' }];
}

/** Removes the links and embeds whose names match, with their labels. */
export function removeLinks(text: string, matches: (name: string) => boolean): Replacement[] {
  const links = linksIn(text).filter(({ name }) => matches(name));
  return links.flatMap(({ from, to, isWiki }) => {
    const line = text.slice(text.lastIndexOf('\n', from) + 1, from);
    const start = (isWiki ? /!?\[\[$/ : /!?\[(?:\\.|[^[\]\\])*\]\(<?$/).exec(line);
    const end = isWiki ? text.indexOf(']]', to) + 2 : text.indexOf(')', to) + 1;
    return start ? [{ from: from - start[0].length, to: end, insert: '' }] : [];
  });
}
